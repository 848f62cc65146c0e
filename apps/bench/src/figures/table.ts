/** One figure of several runs. */
export type Spread = Readonly<Record<'median' | 'lowest' | 'highest', number>>;

/** A number, a figure of several runs, a name, or null for something that was not measured. */
export type Cell = number | Spread | string | null;

/** One line of results, by the names of the columns. */
export type Row = Readonly<Record<string, Cell>>;

/** The results of a measurement. All rows have the same columns. */
export interface Table {
  readonly rows: readonly Row[];
  readonly notes: readonly string[];
}

/** A number with three significant digits, or with all digits before the point. A spread reads `5 (4–7)`. */
export function cellText(cell: Cell | undefined): string {
  if (typeof cell === 'string') return cell;
  if (isSpread(cell)) return `${cellText(cell.median)} (${cellText(cell.lowest)}–${cellText(cell.highest)})`;
  if (typeof cell !== 'number' || !Number.isFinite(cell)) return '-';
  if (Number.isInteger(cell) || Math.abs(cell) >= 100) return Math.round(cell).toLocaleString('en-US');
  return cell.toPrecision(3);
}

function isSpread(cell: Cell | undefined): cell is Spread {
  return typeof cell === 'object' && cell !== null;
}

/** The table as Markdown. `pad` aligns the columns, for a terminal. */
export function tableText({ rows, notes }: Table, { pad = false }: { readonly pad?: boolean } = {}): string {
  const columns = Object.keys(rows[0] ?? {}).map((name) => {
    const isText = typeof rows[0]?.[name] === 'string';
    const cells = [name, isText ? '---' : '--:', ...rows.map((row) => cellText(row[name]))];
    const width = pad ? Math.max(...cells.map((cell) => cell.length)) : 0;
    return cells.map((cell) => (isText ? cell.padEnd(width) : cell.padStart(width)));
  });
  const lines = (columns[0] ?? []).map((_, line) => `| ${columns.map((cells) => cells[line]).join(' | ')} |`);
  return [lines.join('\n'), ...notes].join('\n\n');
}

/** A table, and the conditions under which it was measured. */
export interface Figure extends Table {
  readonly machine: string;
  /** The load from other work, just before and just after the measurement. */
  readonly busyPercent: readonly [before: number, after: number];
}

/** The content of figures.json, by the names of the benchmarks. */
export type Figures = Readonly<Record<string, Figure>>;

/** The rows of a benchmark that have these cells. */
export function rowsOf(figures: Figures, name: string, where: Row = {}): readonly Row[] {
  return (figures[name]?.rows ?? []).filter((row) => Object.keys(where).every((key) => row[key] === where[key]));
}

/** The number or the median in a column. NaN if it was not measured. */
export function numberIn(row: Row, column: string): number {
  const cell = row[column];
  return isSpread(cell) ? cell.median : Number(cell ?? Number.NaN);
}
