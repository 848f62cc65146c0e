/** The later text is `earlier.slice(0, start) + text + earlier.slice(end)`. */
export interface TextDelta {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Replaces what lies between the common beginning and the common end. It parts no surrogate pair. */
export function textDelta(earlier: string, later: string): TextDelta {
  const shorter = Math.min(earlier.length, later.length);
  let [start, tail] = [0, 0];
  while (start < shorter && earlier.charCodeAt(start) === later.charCodeAt(start)) start++;
  if (isSecondHalf(later, start)) start--;
  while (start + tail < shorter && earlier.at(-1 - tail) === later.at(-1 - tail)) tail++;
  if (isSecondHalf(later, later.length - tail)) tail--;
  return { start, end: earlier.length - tail, text: later.slice(start, later.length - tail) };
}

function isSecondHalf(text: string, at: number): boolean {
  return (text.codePointAt(at - 1) ?? 0) > 0xffff;
}
