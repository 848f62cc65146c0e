import { aligned } from '../text/aligned.js';

/** A number, a name, or null for something that was not measured. */
export type Cell = number | string | null;

/** One line of results, by the names of the columns. */
export type Row = Readonly<Record<string, Cell>>;

/** The results of a measurement. All rows have the same columns. */
export interface Table {
  readonly rows: readonly Row[];
  readonly notes: readonly string[];
}

/** A number with three significant digits, or with all digits before the point. */
export function cellText(cell: Cell | undefined): string {
  if (typeof cell === 'string') return cell;
  if (typeof cell !== 'number' || !Number.isFinite(cell)) return '-';
  if (Number.isInteger(cell) || Math.abs(cell) >= 100) return Math.round(cell).toLocaleString('en-US');
  return cell.toPrecision(3);
}

/** The table for a terminal. */
export function tableLines(table: Table): readonly string[] {
  return [...aligned([columnsOf(table), ...textsOf(table)]), ...table.notes];
}

/** The table for a page of the documentation. */
export function tableMarkdown(table: Table): string {
  const columns = columnsOf(table);
  const rule = columns.map((name) => (typeof table.rows[0]?.[name] === 'string' ? '---' : '--:'));
  const lines = [columns, rule, ...textsOf(table)].map((cells) => `| ${cells.join(' | ')} |`);
  return [lines.join('\n'), ...table.notes].join('\n\n');
}

function columnsOf({ rows }: Table): readonly string[] {
  return Object.keys(rows[0] ?? {});
}

function textsOf({ rows }: Table): readonly (readonly string[])[] {
  return rows.map((row) => Object.values(row).map(cellText));
}
