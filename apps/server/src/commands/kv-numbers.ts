import { exactNumber, op } from '@flotilla/client/internal';
import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { line } from '../output/print.js';
import { ttlOf, type TtlOptions, withTtlOption } from './kv-expiry.js';
import { withWriter } from './kv-lock.js';
import { bytesArgument, keyCommand, type KvOptions } from './kv-options.js';

/** A double keeps this many decimal digits. */
const FRACTION_DIGITS_MAX = 15;
const DESCRIPTIONS = {
  add: 'add to the number in a key, and print the result; a missing key counts as 0',
  min: 'lower the number in a key to this one if it is higher, and print the result',
  max: 'raise the number in a key to this one if it is lower, and print the result',
} as const;

/** `flotilla kv add`, `min` or `max KEY NUMBER`. */
export function kvNumberCommand(action: keyof typeof DESCRIPTIONS): Command {
  return withTtlOption(keyCommand(action, DESCRIPTIONS[action]), 'time to live, if the key has none yet; such as 1m')
    .argument('<key>')
    .argument('<number>', 'such as 1, -5 or 0.25')
    .action(async (key: string, text: string, options: KvOptions & TtlOptions) => {
      const name = bytesArgument(key, options);
      parseOperand(text, false);
      const { group, revision, results } = await withWriter(options, (client, underLock) =>
        withExactNumbers((asBigInt) => {
          // The stored text is exact, while the result of the operation is a double.
          const success = [op[action](name, parseOperand(text, asBigInt), ttlOf(options)), op.get(name)];
          return client.txn({ success }, underLock);
        }),
      );
      const value = (results[1]?.kind === 'range' ? results[1].kvs[0]?.text() : undefined) ?? '';
      line(options.json === true ? `{"group":${group},"revision":${revision},"value":${value}}` : value);
    });
}

/**
 * Reads a decimal number without rounding it.
 *
 * @param asBigInt Whether small integers become bigints too
 * @throws InvalidArgument
 */
export function parseOperand(text: string, asBigInt: boolean): number | bigint {
  const [, whole, fraction = ''] = /^([+-]?\d*)(?:\.(?=\d)(\d*?)0*)?$/.exec(/\d/.test(text) ? text : '?') ?? [];
  if (whole === undefined) throw invalidArgument('number', `"${text}" is not a number such as 1, -5 or 0.25`);
  const number = exactNumber(text);
  if (fraction === '')
    return asBigInt || !Number.isSafeInteger(number) ? BigInt(whole.replace(/^[+-]?$/, '0')) : number;
  if ((whole + fraction).replace(/^[+-]?0*/, '').length <= FRACTION_DIGITS_MAX && !Number.isNaN(number)) return number;
  throw invalidArgument('number', `a number with a fraction may have ${FRACTION_DIGITS_MAX} digits, got ${text}`);
}

/**
 * The server refuses a result beyond 2^53 for a number, and one with a fraction for a bigint. A person should not have
 * to choose, so a command that was refused runs again with bigints.
 */
export async function withExactNumbers<T>(run: (asBigInt: boolean) => Promise<T>): Promise<T> {
  try {
    return await run(false);
  } catch (error) {
    if (!isFlotillaError(error, 'InvalidArgument') || error.details.argument !== 'operand') throw error;
    return await run(true);
  }
}
