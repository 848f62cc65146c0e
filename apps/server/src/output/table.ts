import { printable } from '@flotilla/node/internal';
import CliTable from 'cli-table3';
import { byteSize } from './numbers.js';
import { type Tone, toned } from './print.js';

/** The width of a terminal that does not report it. */
const COLUMNS = 80;
const GAP = '  ';
/** No column gets narrower than this to make room. */
const NARROWEST = 8;

const FRAME = ['top', 'bottom', 'left', 'mid', 'right'];
const NO_FRAME = Object.fromEntries(
  FRAME.flatMap((part) => [part, `${part}-left`, `${part}-mid`, `${part}-right`]).map((name) => [name, '']),
);

/** A string may wrap at its spaces. The text of an object, such as a name, stays on one line. */
export type Cell = string | number | { readonly text: string; readonly tone?: Tone };

/**
 * Formats a table with a header and no frame. Numbers are right-aligned, and control characters are escaped. Long cells
 * wrap to fit the terminal, but a word is never broken, so that an address can be copied.
 */
export function table(head: readonly string[], rows: readonly (readonly Cell[])[]): string {
  const numeric = head.map((_, column) => rows.length > 0 && rows.every((row) => typeof row[column] === 'number'));
  const widths = fitted([head.map((text) => ({ text })), ...rows], Math.max(COLUMNS, process.stdout.columns ?? 0));
  const output = new CliTable({
    head: head.map((title) => toned(title, 'heading')),
    chars: { ...NO_FRAME, middle: GAP },
    colAligns: numeric.map((isNumber) => (isNumber ? 'right' : 'left')),
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 0 },
  });
  for (const row of rows) output.push(row.map((cell, column) => cellText(cell, widths[column] ?? COLUMNS)));
  return `${output
    .toString()
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n')}\n`;
}

export function printTable(head: readonly string[], rows: readonly (readonly Cell[])[]): void {
  process.stdout.write(table(head, rows));
}

/** The cell of a group without a leader. */
export const NO_LEADER: Cell = { text: 'none', tone: 'bad' };

/** @param bytes Null if unknown */
export function sizeCell(bytes: number | null): Cell {
  return { text: bytes === null ? '?' : byteSize(bytes) };
}

export function groupCell(group: number): Cell {
  return group === 0 ? '0 (metadata)' : String(group);
}

/** The width of each column: what its cells need, less where all together are wider than the terminal. */
function fitted(rows: readonly (readonly Cell[])[], terminal: number): readonly number[] {
  const columns = (rows[0] ?? []).map((_, column) => rows.map((row) => wordsOf(row[column] ?? '')));
  const widths = columns.map((cells) => longest(cells.map((words) => words.join(' '))));
  const least = columns.map((cells) => Math.max(NARROWEST, longest(cells.flat())));
  let excess = widths.reduce((sum, width) => sum + width + GAP.length, -GAP.length) - terminal;
  while (excess > 0) {
    const room = widths.map((width, column) => width - (least[column] ?? width));
    const widest = room.indexOf(Math.max(...room));
    if ((room[widest] ?? 0) <= 0) break;
    widths[widest] = (widths[widest] ?? 0) - 1;
    excess -= 1;
  }
  return widths;
}

function cellText(cell: Cell, width: number): string {
  if (typeof cell === 'object' && cell.tone !== undefined) return toned(cell.text, cell.tone);
  const [first = '', ...words] = wordsOf(cell);
  const lines: string[] = [];
  let line = first;
  for (const word of words) {
    if (longest([`${line} ${word}`]) <= width) line += ` ${word}`;
    else {
      lines.push(line);
      line = word;
    }
  }
  return [...lines, line].join('\n');
}

/** The parts of a cell between which a line may break. */
function wordsOf(cell: Cell): readonly string[] {
  return typeof cell === 'object' ? [printable(cell.text)] : printable(String(cell)).split(' ');
}

function longest(texts: readonly string[]): number {
  return texts.reduce((most, text) => Math.max(most, [...text].length), 0);
}
