import { toHex } from '@flotilla/bytes/internal';
import { isBytes } from '@flotilla/errors/internal';

const CHARACTERS_MAX = 400;

/** A value of the user on one line, as it would be written in code. Long ones are cut. */
export function valueText(value: unknown): string {
  let text = '';
  for (const piece of piecesOf(value, 0)) {
    text += piece;
    if (text.length > CHARACTERS_MAX) return `${text.slice(0, CHARACTERS_MAX)}…`;
  }
  return text;
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  const message = (error as Partial<Error> | null | undefined)?.message;
  return typeof message === 'string' ? message : valueText(error);
}

/** Deeper values are left out, which also ends cycles. */
const DEPTH_MAX = 6;

/** Yields the text in pieces, so that nothing is read beyond the cut. */
function* piecesOf(value: unknown, depth: number): Iterable<string> {
  if (typeof value !== 'object' || value === null) return yield primitiveText(value);
  if (isBytes(value)) return yield bytesText(value);
  if (value instanceof Date) return yield `Date(${value.toJSON()})`;
  if (depth > DEPTH_MAX) return yield '…';
  const inner = (each: unknown): Iterable<string> => piecesOf(each, depth + 1);
  if (Array.isArray(value)) return yield* listed('[', value, inner, ']');
  if (value instanceof Set) return yield* listed('Set {', value, inner, '}');
  if (value instanceof Map) return yield* listed('Map {', value, (pair) => listed('', pair, inner, '', ' => '), '}');
  yield* listed('{', Object.entries(value), ([name, each]) => listed(`${name}: `, [each], inner, ''), '}');
}

function* listed<Item>(
  open: string,
  items: Iterable<Item>,
  piecesOfItem: (item: Item) => Iterable<string>,
  close: string,
  separator: string = ', ',
): Iterable<string> {
  yield open;
  let count = 0;
  for (const item of items) {
    if (count++ > 0) yield separator;
    yield* piecesOfItem(item);
  }
  yield close;
}

function primitiveText(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  return typeof value === 'function' ? 'a function' : String(value);
}

/** Printable ASCII is shown as text. */
function bytesText(bytes: Uint8Array): string {
  const shown = bytes.subarray(0, CHARACTERS_MAX);
  const isText = shown.every((byte) => byte >= 0x20 && byte < 0x7f);
  return isText ? `<${String.fromCharCode(...shown)}>` : `<0x${toHex(shown)}>`;
}
