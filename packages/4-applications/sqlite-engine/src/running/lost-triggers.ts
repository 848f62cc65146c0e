// SQLite drops the triggers of a table with the table. Drizzle Kit and Prisma change a table by putting a new one in
// its place, and know nothing of its triggers. A full-text index or an audit log would then stand still in silence.
import { invalidConfig } from '@flotilla/errors/internal';
import type { MigrationList, MigrationScript } from '@flotilla/machine/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { quoted } from '../sql/tokens.js';
import { migratedInMemory } from './empty-database.js';
import type { TenantMigrations } from './tenant-migrations.js';

const OBJECTS =
  "SELECT type = 'trigger' AS isTrigger, lower(name) AS name, lower(tbl_name) AS owner FROM sqlite_schema";

interface Objects {
  /** The table or view of each trigger. */
  readonly triggers: ReadonlyMap<string, string>;
  readonly tables: ReadonlySet<string>;
}

/** See `TenantCode`. */
export function checkTriggers(migrations: TenantMigrations, added: readonly number[]): void {
  const all = migrations.own.migrations;
  const first = (count: number): { given: MigrationList } => ({
    given: { ...migrations.own, migrations: all.slice(0, count) },
  });
  const connection = migratedInMemory(migrations, undefined, first(0));
  const objectsAfter = (count: number): Objects => {
    migrations.run(connection, 'an empty database', first(count));
    return objectsOf(connection);
  };
  try {
    const steps = added.map((at) => ({ at, before: objectsAfter(at), after: objectsAfter(at + 1) }));
    // A later migration may create the trigger again, or drop it.
    const last = objectsAfter(all.length);
    for (const { at, before, after } of steps) {
      const changes = new Set(all.slice(at).flatMap(({ schemaChanges }) => schemaChanges));
      const lost = [...before.triggers].filter(
        ([name, table]) =>
          !after.triggers.has(name) &&
          !last.triggers.has(name) &&
          !changes.has(`drop trigger ${name}`) &&
          last.tables.has(table),
      );
      if (lost.length > 0) throw invalidConfig((all[at] as MigrationScript).label, lostText(lost));
    }
  } finally {
    connection.close();
  }
}

function objectsOf(connection: PlainConnection): Objects {
  const rows = connection.own<{ isTrigger: bigint; name: string; owner: string }>(OBJECTS);
  return {
    triggers: new Map(rows.flatMap(({ isTrigger, name, owner }) => (isTrigger ? [[name, owner]] : []))),
    tables: new Set(rows.map(({ owner }) => owner)),
  };
}

function lostText(lost: readonly (readonly [trigger: string, table: string])[]): string {
  const names = lost.map(([name, table]) => `${name} on ${table}`).join(', ');
  const drops = lost.map(([name]) => `DROP TRIGGER IF EXISTS ${quoted(name)};`).join(' ');
  return (
    `rebuilds a table, and SQLite drops these triggers with it: ${names}. To keep them, repeat their CREATE TRIGGER ` +
    `statements at the end of this migration. To drop them, add this to it: ${drops.slice(0, -1)}`
  );
}
