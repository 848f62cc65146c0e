import { toHex } from '@flotilla/bytes';
import { isBytes } from '@flotilla/errors/internal';

const CHARACTERS_MAX = 400;

/** A value of the user on one line, as it would be written in code. Long ones are cut. */
export function valueText(value: unknown): string {
  const text = written(value, 0);
  return text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX)}…` : text;
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  const message = (error as Partial<Error> | null | undefined)?.message;
  return typeof message === 'string' ? message : valueText(error);
}

/** Deeper values are left out, which also ends cycles. */
const DEPTH_MAX = 6;

function written(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  if (isBytes(value)) return bytesText(value);
  if (value instanceof Date) return `Date(${value.toJSON()})`;
  if (depth > DEPTH_MAX) return '…';
  const inner = (each: unknown): string => written(each, depth + 1);
  if (Array.isArray(value)) return `[${value.map(inner).join(', ')}]`;
  if (value instanceof Set) return `Set {${[...value].map(inner).join(', ')}}`;
  if (value instanceof Map) return `Map {${[...value].map((pair) => pair.map(inner).join(' => ')).join(', ')}}`;
  const fields = Object.entries(value).map(([name, each]) => `${name}: ${inner(each)}`);
  return `{${fields.join(', ')}}`;
}

/** Printable ASCII is shown as text. */
function bytesText(bytes: Uint8Array): string {
  const shown = bytes.subarray(0, CHARACTERS_MAX);
  const isText = shown.every((byte) => byte >= 0x20 && byte < 0x7f);
  return isText ? `<${String.fromCharCode(...shown)}>` : `<0x${toHex(shown)}>`;
}
