// A tenant in memory whose commands and queries are closures of the test, and run at once.
import { tenantDefinitionOf, TenantsInMemory } from '@flotilla/sqlite-engine/internal';
import { TENANT_BYTES_DEFAULT } from '@flotilla/tenants/internal';
import { onTestFinished, vi } from 'vitest';
import type { Database } from '../src/sqlite-api.js';

export type Run<T = unknown> = (db: Database) => T;

export async function openTenant(schema?: string) {
  // The time limits of calls read the host's clock.
  vi.spyOn(performance, 'now').mockReturnValue(0);
  let current: Run;
  let result: unknown;
  // A result need not be one that can travel. The engine gets only those that it must refuse as asynchronous.
  const runCurrent: Run = (db) => ('then' in Object((result = current(db))) ? result : undefined);
  const { functions, migrations } = await tenantDefinitionOf({
    migrations: schema === undefined ? [] : [schema],
    commands: { command: runCurrent },
    queries: { query: runCurrent },
  });
  const tenants = new TenantsInMemory(functions, migrations, TENANT_BYTES_DEFAULT);
  onTestFinished(() => tenants.close());
  const call = <T>(kind: 'command' | 'query', run: Run<T>): T => {
    current = run;
    const turns: (() => unknown)[] = [];
    const calls = tenants.of(['a'], async (turn) => void turns.push(turn)) as Record<typeof kind, () => unknown>;
    calls[kind]();
    turns[0]!();
    return result as T;
  };
  return {
    command: <T>(run: Run<T>): T => call('command', run),
    query: <T>(run: Run<T>): T => call('query', run),
    exec: (sql: string) => call('command', (db) => db.exec(sql)),
    rows: (sql = 'SELECT * FROM t') => call('query', (db) => db.prepare(sql).all()),
  };
}
