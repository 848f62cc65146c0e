import { matchesBetween } from '@flotilla/machine-format/internal';

/** The pieces of the later text. Each is new text, or the start and the end of a part of the earlier one. */
export type TextDelta = readonly (string | readonly [start: number, end: number])[];

/** It parts no surrogate pair. */
export function textDelta(earlier: string, later: string): TextDelta {
  const pieces: TextDelta[number][] = [];
  let done = 0;
  for (const { at, from, length } of matchesBetween(unitsOf(earlier), unitsOf(later))) {
    const start = at + Number(isSecondHalf(later, at));
    const end = at + length - Number(isSecondHalf(later, at + length));
    if (start > done) pieces.push(later.slice(done, start));
    pieces.push([from + start - at, from + end - at]);
    done = end;
  }
  if (done < later.length) pieces.push(later.slice(done));
  return pieces;
}

function unitsOf(text: string): Uint16Array {
  const units = new Uint16Array(text.length);
  for (let at = 0; at < text.length; at++) units[at] = text.charCodeAt(at);
  return units;
}

function isSecondHalf(text: string, at: number): boolean {
  return (text.codePointAt(at - 1) ?? 0) > 0xffff;
}
