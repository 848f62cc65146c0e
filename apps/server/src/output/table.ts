import { stripVTControlCharacters } from 'node:util';
import CliTable from 'cli-table3';
import { toned } from './colour.js';

/** The width of a terminal that does not report it. */
const COLUMNS = 80;
const GAP = '  ';
/** No column gets narrower than this to make room. */
const NARROWEST = 8;

const FRAME = ['top', 'bottom', 'left', 'mid', 'right'];
const NO_FRAME = Object.fromEntries(
  FRAME.flatMap((part) => [part, `${part}-left`, `${part}-mid`, `${part}-right`]).map((name) => [name, '']),
);

/** Formats a table with a header and no frame. Numbers are right-aligned. Long cells wrap to fit the terminal. */
export function table(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const numeric = head.map((_, column) => rows.length > 0 && rows.every((row) => typeof row[column] === 'number'));
  const texts = rows.map((row) => row.map(String));
  const widths = fitted([head, ...texts], Math.max(COLUMNS, process.stdout.columns ?? 0));
  const output = new CliTable({
    head: head.map((title) => toned(title, 'heading')),
    chars: { ...NO_FRAME, middle: GAP },
    colAligns: numeric.map((isNumber) => (isNumber ? 'right' : 'left')),
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 0 },
  });
  for (const row of texts) output.push(row.map((cell, column) => wrapped(cell, widths[column] ?? COLUMNS)));
  return `${output
    .toString()
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n')}\n`;
}

/** The width of each column: what its cells need, less where all together are wider than the terminal. */
function fitted(rows: readonly (readonly string[])[], columns: number): readonly number[] {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => widthOf(row[column] ?? ''))));
  const titles = (rows[0] ?? []).map((title) => Math.max(NARROWEST, title.length));
  const words = titles.map((least, column) => Math.max(least, ...rows.map((row) => longestWord(row[column] ?? ''))));
  let excess = widths.reduce((sum, width) => sum + width + GAP.length, -GAP.length) - columns;
  // Words stay whole if that is possible at all, so that an address can be copied.
  const spare = widths.reduce((sum, width, column) => sum + Math.max(0, width - (words[column] ?? width)), 0);
  const least = spare >= excess ? words : titles;
  while (excess > 0) {
    const room = widths.map((width, column) => width - (least[column] ?? width));
    const widest = room.indexOf(Math.max(...room));
    if ((room[widest] ?? 0) <= 0) break;
    widths[widest] = (widths[widest] ?? 0) - 1;
    excess -= 1;
  }
  return widths;
}

/** Breaks lines at spaces, and within words that are too long for any. What is broken has no colour. */
function wrapped(cell: string, width: number): string {
  if (widthOf(cell) <= width) return cell;
  const lines: string[] = [];
  let line = '';
  for (const word of stripVTControlCharacters(cell)
    .split(' ')
    .flatMap((each) => each.match(new RegExp(`.{1,${width}}`, 'gu')) ?? [''])) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line);
      line = '';
    }
    line = line === '' ? word : `${line} ${word}`;
  }
  return [...lines, line].join('\n');
}

function widthOf(text: string): number {
  return [...stripVTControlCharacters(text)].length;
}

function longestWord(text: string): number {
  return text.split(' ').reduce((longest, word) => Math.max(longest, widthOf(word)), 0);
}
