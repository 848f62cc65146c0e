import { diffArrays } from 'diff';

const CONTEXT_LINES = 3;

/**
 * The differences between two texts, line by line: `-` marks expected lines, `+` actual lines. Only three equal lines
 * before and after each difference are included.
 */
export function diffLines(expected: string, actual: string): readonly string[] {
  const lines = diffArrays(splitLines(expected), splitLines(actual)).flatMap(({ added, removed, value }) =>
    value.map((text) => `${added ? '+' : removed ? '-' : ' '} ${text}`),
  );
  const isShown = (index: number): boolean =>
    lines.slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1).some((line) => !line.startsWith(' '));
  return lines.flatMap((line, index) => {
    if (isShown(index)) return line;
    return index === 0 || isShown(index - 1) ? '  …' : [];
  });
}

/** The lines of a text, without their line ends. */
export function splitLines(text: string): string[] {
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  return lines;
}
