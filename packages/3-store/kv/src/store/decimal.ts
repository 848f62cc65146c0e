import {
  commandOverLimit,
  fromOneByteString,
  invalidCommand,
  NUMBER_DIGITS_MAX,
  type NumberOperation,
  shownKey,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { keyValueOf, type Version } from './version.js';

/*
 * Numbers are stored as decimal text, which people and JSON can read. The arithmetic is exact: 0.1 + 0.2 is 0.3.
 */

/** The number `units` × 10^-`scale`. */
interface Decimal {
  readonly units: bigint;
  readonly scale: number;
}

/** White space is allowed, because a value that comes from a file or a pipe ends with a newline. */
const NUMBER = /^[ \t\r\n]*([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,3}))?[ \t\r\n]*$/i;
const TEXT_BYTES_MAX = 2 * NUMBER_DIGITS_MAX + 16;
/** The sum of two integers with this many digits is still exact as a double. */
const SMALL_DIGITS_MAX = 15;
const SAFE_MAX: Decimal = { units: BigInt(Number.MAX_SAFE_INTEGER), scale: 0 };
const MINUS = 0x2d;
const DIGIT_0 = 0x30;
const ZERO = Uint8Array.of(DIGIT_0);

/**
 * The value that an operation leaves in its key. If the key has no value, the result is the operand.
 *
 * @throws {FlotillaError} InvalidArgument if the stored value or the operand is not a number, or if the result does not
 * fit the caller's type (number or bigint); LimitExceeded if a number has too many digits
 */
export function calculate(
  { action, key, operand, isBigInt }: NumberOperation,
  stored: Uint8Array | undefined,
): Uint8Array {
  const present = stored ?? (action === 'add' ? ZERO : operand);
  const sum = action === 'add' ? smallInteger(present) + smallInteger(operand) : NaN;
  if (!Number.isNaN(sum)) return fromOneByteString(String(sum));
  const [b, a] = [parse(operand), parse(present, key)];
  const result = combine(action, a, b);
  const text = format(result);
  if (isBigInt && text.includes('.')) throw invalidCommand('operand', `the result ${text} is no bigint; use a number`);
  if (!isBigInt && compare({ ...result, units: magnitude(result) }, SAFE_MAX) > 0) {
    throw invalidCommand('operand', `the result ${text} is too large for a number; use a bigint`);
  }
  return fromOneByteString(text);
}

/**
 * Compares the stored number with the operand. The result is negative if the stored number is smaller, 0 if both are
 * equal, and positive if it is larger. A key without a value counts as 0.
 *
 * @throws {FlotillaError} InvalidArgument if one of them is not a number; LimitExceeded if one has too many digits
 */
export function compareNumbers(stored: Version | undefined, operand: Uint8Array): number {
  return compare(stored === undefined ? parse(ZERO) : parse(stored.value, keyValueOf(stored).key), parse(operand));
}

/** Parses a short integer without the cost of a bigint, which is enough for most counters. Any other text gives NaN. */
function smallInteger(bytes: Uint8Array): number {
  const first = bytes[0] === MINUS ? 1 : 0;
  if (bytes.length === first || bytes.length - first > SMALL_DIGITS_MAX) return NaN;
  let value = 0;
  for (let at = first; at < bytes.length; at++) {
    const digit = (bytes[at] as number) - DIGIT_0;
    if (digit < 0 || digit > 9) return NaN;
    value = value * 10 + digit;
  }
  return first === 1 ? -value : value;
}

/** @param key The key that holds these bytes, for the error message. It is undefined if they are an operand. */
function parse(bytes: Uint8Array, key?: Uint8Array): Decimal {
  const match = bytes.length > TEXT_BYTES_MAX ? null : NUMBER.exec(toOneByteString(bytes));
  if (match === null) {
    const what = key === undefined ? 'it' : `the value of ${JSON.stringify(shownKey(key))}`;
    throw invalidCommand(key === undefined ? 'operand' : 'key', `${what} is not a decimal number, such as 42 or -0.5`);
  }
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = match;
  const scale = fraction.length - Number(exponent);
  checkDigits(Math.max(scale, whole.length + Number(exponent)));
  const units = BigInt(sign + whole + fraction);
  return scale < 0 ? { units: units * 10n ** BigInt(-scale), scale: 0 } : { units, scale };
}

/** Writes a number as the shortest text without an exponent. */
function format(number: Decimal): string {
  const digits = String(magnitude(number)).padStart(number.scale + 1, '0');
  const point = digits.length - number.scale;
  checkDigits(point);
  const fraction = digits.slice(point).replace(/0+$/, '');
  return `${number.units < 0n ? '-' : ''}${digits.slice(0, point)}${fraction === '' ? '' : '.'}${fraction}`;
}

function checkDigits(digits: number): void {
  if (digits > NUMBER_DIGITS_MAX) throw commandOverLimit('digits on one side of the point', NUMBER_DIGITS_MAX, digits);
}

function magnitude({ units }: Decimal): bigint {
  return units < 0n ? -units : units;
}

function combine(action: NumberOperation['action'], a: Decimal, b: Decimal): Decimal {
  if (action === 'add') return plus(a, b);
  const [smaller, larger] = compare(a, b) < 0 ? [a, b] : [b, a];
  return action === 'min' ? smaller : larger;
}

function plus(a: Decimal, b: Decimal): Decimal {
  const scale = Math.max(a.scale, b.scale);
  return { units: a.units * 10n ** BigInt(scale - a.scale) + b.units * 10n ** BigInt(scale - b.scale), scale };
}

/** Negative if `a` is smaller than `b`, 0 if both are equal, and positive otherwise. */
function compare(a: Decimal, b: Decimal): number {
  return Number(plus(a, { units: -b.units, scale: b.scale }).units);
}
