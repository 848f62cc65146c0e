// SQLite 3.50 writes a float with 15 digits, and 3.53 with up to 17. While members differed in that, an entry got the
// texts with floats that its writes have stored, and a replay stores those in place of its own.
import { quoted } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import type { FloatText } from '../log/entry.js';
import type { Counters } from './counters.js';
import type { RowListener } from './row-digest.js';
import type { SqlConnection } from './sql-connection.js';

const FLOAT = /(?<!\d)(\d+\.\d+(?:e[+-]\d+)?)/;
/** Rounding to 15 digits changes a number by less than this part of it. */
const ROUNDING_MAX = 1e-14;

interface Correction {
  readonly sql: string;
  readonly values: readonly SqlValue[];
}

/**
 * Gives one write the texts that it stored on its member. It takes only those that differ from its own in the last
 * digits of floats, so it cannot hide that a file is damaged. The digest then shows whether all else is equal.
 */
export class FloatTextCorrections {
  readonly #texts: ReadonlyMap<number, string>;
  readonly #corrections: Correction[] = [];
  #place = 0;

  constructor(texts: readonly FloatText[]) {
    this.#texts = new Map(texts.map(({ place, text }) => [place, text]));
  }

  readonly listener: RowListener = ({ table, columns, values, rowid }) =>
    values.map((own, at) => {
      const text = this.#texts.get(this.#place++);
      if (text === undefined || typeof own !== 'string' || rowid === null || !differInDigits(own, text)) return own;
      // The same write may have changed the value again.
      const column = quoted(columns[at] ?? '');
      const sql = `UPDATE OR ABORT main.${quoted(table)} SET ${column} = ? WHERE _rowid_ = ? AND ${column} = ? COLLATE BINARY`;
      this.#corrections.push({ sql, values: [text, rowid, own] });
      return text;
    });

  /** Call it after the write. Returns false if that has failed, or has changed other rows too, as a trigger may do. */
  store(connection: SqlConnection, counters: Counters): boolean {
    if (this.#corrections.length === 0) return true;
    const totalChanges = (): number =>
      Number(connection.own<{ count: bigint }>('SELECT total_changes() AS count')[0]?.count);
    counters.remember();
    let expected = totalChanges();
    try {
      for (const { sql, values } of this.#corrections)
        expected += Number(connection.watched(() => connection.compile(sql).statement?.run(...values))?.changes);
      return totalChanges() === expected;
    } catch (error) {
      if (connection.failure !== undefined) throw error;
      return false;
    }
  }
}

function differInDigits(one: string, other: string): boolean {
  const [parts, otherParts] = [one.split(FLOAT), other.split(FLOAT)];
  const isAlike = (part: string, at: number): boolean =>
    part === otherParts[at] ||
    (at % 2 === 1 && Math.abs(Number(part) - Number(otherParts[at])) <= ROUNDING_MAX * Number(part));
  return one !== other && parts.length === otherParts.length && parts.every(isAlike);
}
