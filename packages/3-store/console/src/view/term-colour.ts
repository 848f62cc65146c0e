/** The colours of terms repeat after this many. */
const COLOURS = 6;

/** The colour of a term, as a class: sets `--term`, and `--on-term` for text on it. */
export function termClass(term: number): string {
  return `term${term % COLOURS}`;
}
