// A database whose commands set timers and start effects, and a release of it that erases a column.
import type { Database, SqliteDefinition } from '@flotilla/sqlite-engine/internal/temporary';
import type { Release } from './releases.js';

/** The kinds of function that a tenant can meet. */
export const FUNCTION_KINDS = ['command', 'query', 'timer', 'effect'] as const;
export type FunctionKind = (typeof FUNCTION_KINDS)[number];

/** Hears of each run of a function, also of a run that is never committed. */
type Witness = (key: string, kind: FunctionKind) => void;

/** The calls of both releases. A function does not know its tenant, so each takes the key. */
export interface CanaryCalls extends SqliteDefinition {
  readonly commands: { add(db: Database, key: string, id: number, phone: string): void };
  readonly queries: { count(db: Database, key: string): number };
}

/** In virtual ms. */
const TIMER_MS = 1_500;
const TABLES = 'CREATE TABLE runs (name); CREATE TABLE entries (id INTEGER NOT NULL, phone)';
const ERASURE = "UPDATE entries SET phone = NULL; INSERT INTO runs VALUES ('erasure')";

export const STABLE: Release = releaseWith('stable', [TABLES], () => undefined);

/** It passes its check, since its migration does not fail. All results have the same id. */
export function destructiveRelease(witness: Witness): Release {
  return releaseWith('destructive', [TABLES, ERASURE], witness);
}

function releaseWith(name: string, migrations: readonly string[], witness: Witness): Release {
  const commands = {
    add(db: Database, key: string, id: number, phone: string): void {
      witness(key, 'command');
      db.prepare('INSERT INTO entries VALUES (?, ?)').run(id, phone);
      db.schedule(db.now + TIMER_MS, 'remind', key);
    },
    remind(db: Database, key: string): void {
      witness(key, 'timer');
      db.effect('notify', [key]);
    },
  };
  const queries = {
    count(db: Database, key: string): number {
      witness(key, 'query');
      return db.prepare('SELECT id FROM entries').all().length;
    },
  };
  const code = { migrations, commands, queries, effects: { notify: async (key: string) => witness(key, 'effect') } };
  return { name, isBad: false, features: [], migrations: [], code };
}
