import { compare, type CompareSpec, exists, missing, op, type Relation, type TxnOpSpec } from '@flotilla/client';
import { exactNumber } from '@flotilla/client/internal';
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { parseTtl } from './kv-expiry.js';
import { parseOperand } from './kv-numbers.js';
import { bytesArgument, type BytesOptions } from './kv-options.js';

export const CONDITIONS = 'KEY exists | KEY missing | KEY version|create|mod|value|number =|!=|>|>=|<|<= OPERAND';
export const OPERATIONS =
  'put KEY VALUE [ttl DURATION] [keep-ttl] | add|min|max KEY NUMBER [ttl DURATION] | get KEY | del KEY';

const TARGETS = ['version', 'create', 'mod', 'value', 'number'] as const;
const RELATIONS: readonly Relation[] = ['=', '!=', '>', '>=', '<', '<='];

/**
 * A condition as text, one of {@link CONDITIONS}. Words with spaces stand in double quotes, as JSON strings. `value`
 * compares bytes, and `number` reads the value as a number.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function parseCondition(text: string, how: BytesOptions = {}): CompareSpec {
  const words = wordsOf(text);
  const [keyWord = '', targetWord, relationWord, operand = ''] = words;
  const key = bytesArgument(keyWord, how);
  if (words.length === 2 && targetWord === 'exists') return exists(key);
  if (words.length === 2 && targetWord === 'missing') return missing(key);
  const target = TARGETS.find((name) => name === targetWord);
  const relation = RELATIONS.find((sign) => sign === relationWord);
  if (target === undefined || relation === undefined || words.length !== 4) {
    throw syntaxError(text, `a condition reads: ${CONDITIONS}`);
  }
  if (target === 'value') return compare(key, target, relation, bytesArgument(operand, how));
  if (target === 'number') return compare(key, 'value', relation, parseOperand(operand, false));
  const number = exactNumber(operand);
  if (!Number.isSafeInteger(number) || number < 0) {
    throw syntaxError(text, `${target} is compared with a whole number, not "${operand}"`);
  }
  return compare(key, target, relation, number);
}

/**
 * An operation as text, one of {@link OPERATIONS}.
 *
 * @param asBigInt See `parseOperand`
 * @throws {FlotillaError} InvalidArgument
 */
export function parseOperation(text: string, how: BytesOptions = {}, asBigInt: boolean = false): TxnOpSpec {
  const [verb, keyWord, value, ...rest] = wordsOf(text);
  const key = keyWord === undefined ? undefined : bytesArgument(keyWord, how);
  const options = lifetimeOf(text, rest);
  if (key !== undefined && value === undefined) {
    if (verb === 'get') return op.get(key);
    if (verb === 'del') return op.delete(key);
  } else if (key !== undefined && value !== undefined) {
    if (verb === 'put') return op.put(key, bytesArgument(value, how), options);
    if (verb === 'add' || verb === 'min' || verb === 'max')
      return op[verb](key, parseOperand(value, asBigInt), options);
  }
  throw syntaxError(text, `an operation reads: ${OPERATIONS}`);
}

/** The words behind the value of a write. */
function lifetimeOf(text: string, words: readonly string[]): { ttlMs?: number; keepTtl?: boolean } | undefined {
  if (words.length === 0) return undefined;
  const [first, duration, ...rest] = words.filter((word) => word !== 'keep-ttl');
  const keep = words.includes('keep-ttl') ? { keepTtl: true } : {};
  if (first === undefined) return keep;
  if (first !== 'ttl' || duration === undefined || rest.length > 0) {
    throw syntaxError(text, `an operation reads: ${OPERATIONS}`);
  }
  try {
    return { ...keep, ttlMs: parseTtl(duration) };
  } catch (error) {
    throw syntaxError(text, `"${duration}" is not a time to live. ${(error as Error).message}`);
  }
}

function wordsOf(text: string): string[] {
  const words: string[] = [];
  for (const match of text.matchAll(/"(?:[^"\\]|\\.)*"|\S+/g)) {
    const [word] = match;
    if (!word.startsWith('"')) words.push(word);
    else {
      try {
        words.push(JSON.parse(word) as string);
      } catch {
        throw syntaxError(text, `${word} is not a JSON string`);
      }
    }
  }
  return words;
}

function syntaxError(text: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('txn', reason, { message: `"${text}": ${reason}` });
}
