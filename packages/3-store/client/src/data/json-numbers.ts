/** A double keeps 15 digits, so a text without a longer number or a huge exponent needs no closer look. */
const MAY_BE_ROUNDED = /\d[\d.]{15}|\de[+-]?\d{3}/i;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;
const PARTS = /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/** The numbers in valid JSON, as they are written. */
export function* numbersIn(json: string): Generator<string, void, undefined> {
  for (const [token] of json.matchAll(STRING_OR_NUMBER)) if (!token.startsWith('"')) yield token;
}

/** The numbers in valid JSON that would have another value after `JSON.parse` and `JSON.stringify`. */
export function roundedNumbersIn(json: string): string[] {
  if (!MAY_BE_ROUNDED.test(json)) return [];
  return [...numbersIn(json)].filter((text) => Number.isNaN(exactNumber(text)));
}

/** Like `Number`, but NaN for blank text, and for a decimal that would be rounded. */
export function exactNumber(text: string): number {
  const [number, trimmed] = [Number(text), text.trim()];
  const magnitude = magnitudeOf(trimmed);
  const isExact = magnitude === undefined ? trimmed !== '' : magnitude === magnitudeOf(String(number));
  return isExact ? number : Number.NaN;
}

/** The same text for all notations of a magnitude, such as 1500, 1500.0 and 1.5e3. Undefined for Infinity. */
function magnitudeOf(text: string): string | undefined {
  const [, whole, fraction = '', exponent = '0'] = PARTS.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first === -1) return '0';
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return `0.${digits.slice(first, end)}e${whole.length - first + Number(exponent)}`;
}
