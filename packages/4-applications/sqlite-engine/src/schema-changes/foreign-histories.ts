import { createHash } from 'node:crypto';
import { invalidConfig } from '@flotilla/errors/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import type { Migration } from './migration-files.js';

/** What those tools know a migration by. */
type Noted = Pick<Migration, 'text' | 'name' | 'generatedAtMs'>;

/** A row in the table of another tool. */
interface ForeignRecord {
  readonly hash?: unknown;
  readonly checksum?: unknown;
  readonly name?: unknown;
  readonly migration_name?: unknown;
  readonly created_at?: unknown;
}

/** The tables in which Drizzle and Prisma note what has run, and which of their rows count. */
const FOREIGN_HISTORIES = {
  __drizzle_migrations: 'TRUE',
  _prisma_migrations: 'finished_at NOT NULL AND rolled_back_at IS NULL',
};

/** For each migration, whether Drizzle or Prisma ran it on the file with which the database began. */
export function runElsewhere(connection: PlainConnection, migrations: readonly Noted[]): boolean[] {
  const records = Object.entries(FOREIGN_HISTORIES).flatMap(([table, condition]) =>
    connection.own('SELECT 1 FROM sqlite_schema WHERE name = ?', table).length === 0
      ? []
      : connection.own<ForeignRecord>(`SELECT * FROM ${table} WHERE ${condition}`),
  );
  const unmatched = new Set(records);
  return migrations.map((migration) => {
    const record = [...unmatched].find(isRecordOf(migration));
    return record !== undefined && unmatched.delete(record);
  });
}

function isRecordOf({ text, name, generatedAtMs }: Noted): (record: ForeignRecord) => boolean {
  const hash = createHash('sha256').update(text).digest('hex');
  return (record) =>
    (record.hash ?? record.checksum) === hash ||
    (name !== undefined && (record.name ?? record.migration_name) === name) ||
    Number(record.created_at) === generatedAtMs;
}

export function baselineTooHigh(baseline: number, count: number): Error {
  return invalidConfig('baseline', `is ${baseline}, and there are only ${count} migrations`);
}
