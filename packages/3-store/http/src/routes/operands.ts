import { exactNumber, type Relation } from '@flotilla/client/internal';
import { shown } from '@flotilla/errors/internal';
import { unprocessable } from '../refusals.js';

/** Leading zeros mark text that is padded to sort by bytes, and an `e` without a sign may be a hexadecimal digit. */
const DECIMAL = /^[+-]?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]\d+)?$/i;

/**
 * The operand of a condition on a value. Large numbers come as strings, and by bytes "5" would be above "10". So in an
 * order, a string that spells a number is that number. Equality stays that of bytes, which ids and hashes need.
 *
 * @throws {Refusal}
 */
export function valueOperandOf(relation: Relation, text: string): string | number | bigint {
  if (relation === '=' || relation === '!=' || !DECIMAL.test(text)) return text;
  const number = /^[+-]?\d{1,60}$/.test(text) ? BigInt(text) : exactNumber(text);
  if (!Number.isNaN(number)) return number;
  throw unprocessable(
    `the operand ${shown(text)} cannot be compared exactly: an integer may have 60 digits, and a number with a ` +
      'fraction 15. To compare bytes, give operandBase64',
  );
}
