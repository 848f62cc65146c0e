// How stored bytes, sizes and times read on the page.
import prettyBytes from 'pretty-bytes';

/** Characters that are invisible, or that would reorder the text around them. Tabs and line feeds stay. */
const UNPRINTABLE = /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu;
const JSON_COLUMNS = 40;
const TIME_UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

export function printable(text: string): string {
  return text.replaceAll(UNPRINTABLE, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** The bytes of a field of the HTTP API, which sends text, or base64 if they are not UTF-8. */
export function bytesOf(text: string | undefined, base64: string = ''): Uint8Array {
  return text === undefined
    ? Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0))
    : new TextEncoder().encode(text);
}

/** JSON in which a short object or array stays on one line. */
export function jsonText(value: unknown, indent: string = ''): string {
  const line = JSON.stringify(value);
  if (typeof value !== 'object' || value === null || indent.length + line.length <= JSON_COLUMNS) return line;
  // Deeper levels would have no room, and would each cost another pass over their data.
  if (indent.length >= JSON_COLUMNS / 2) return line;
  const inner = `${indent}  `;
  const isArray = Array.isArray(value);
  const parts = Object.entries(value).map(
    ([name, part]) => `${inner}${isArray ? '' : `${JSON.stringify(name)}: `}${jsonText(part, inner)}`,
  );
  return `${line[0]}\n${parts.join(',\n')}\n${indent}${line.at(-1)}`;
}

export function sizeText(bytes: number): string {
  return prettyBytes(bytes, { binary: true });
}

/** Such as `3 h 5 min`: the two largest units. */
export function durationText(ms: number): string {
  const largest = TIME_UNITS.findIndex(([, unitMs]) => ms >= unitMs);
  if (largest < 0) return `${Math.round(ms)} ms`;
  let rest = ms;
  return TIME_UNITS.slice(largest, largest + 2)
    .flatMap(([unit, unitMs]) => {
      const count = Math.floor(rest / unitMs);
      rest %= unitMs;
      return count === 0 ? [] : [`${count} ${unit}`];
    })
    .join(' ');
}

export function countText(count: number, thing: string): string {
  return `${count.toLocaleString('en')} ${thing}${count === 1 ? '' : 's'}`;
}

export function dueText(atMs: number, nowMs: number): string {
  if (atMs === 0) return 'at once';
  return atMs >= nowMs ? `in ${durationText(atMs - nowMs)}` : `${durationText(nowMs - atMs)} ago`;
}
