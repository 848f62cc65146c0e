import type { Row, Table } from '../figures/table.js';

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

/** The number in a column. NaN if it was not measured. */
export function numberIn(row: Row, column: string): number {
  return Number(row[column] ?? Number.NaN);
}
