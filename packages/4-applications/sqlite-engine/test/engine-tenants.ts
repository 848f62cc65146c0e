import { callOf, settle } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { nodeDisk } from '@flotilla/storage-node/internal';
import { type RunSpec, writePages } from '@flotilla/tenants/internal';
import { expect } from 'vitest';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import type { Database } from '../src/database-api.js';
import { migrationOf } from '../src/schema-changes/migration-files.js';
import { TenantEngine } from '../src/running/tenant-engine.js';

/** Each statement's rows or error. The last one may fail the whole command. */
function runAll(db: Database, statements: string[]): unknown[] {
  return statements.map((sql) => {
    if (sql === 'throw') throw new Error('undone');
    try {
      return db.prepare(sql.replaceAll('$name', `'${String(db.key)}-secret'`)).all();
    } catch (error) {
      return (error as Error).message;
    }
  });
}

const MIGRATIONS = ['CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE)'];

/** Applies each change, as a replica would. @param isShared Whether its tenants take turns on one connection */
export function tenantsIn(folder: string, isShared: boolean, runtime: Runtime = manualRuntime(), texts = MIGRATIONS) {
  const migrations = texts.map((text) => migrationOf('', text));
  const settings = { migrations, scratch: `${folder}/scratch-${isShared}-`, pagesMax: 10_000 };
  const engine = new TenantEngine(settings, { commands: { runAll }, queries: { runAll } }, runtime);
  const records = new Map<string, RunSpec['record']>();
  const disk = nodeDisk(folder, () => Promise.resolve());
  const fileOf = (key: string): string => `${folder}/${key}-${isShared}.sqlite`;
  const schemas = new Map<string, number>();
  let version = 0;
  function call(key: string, kind: RunSpec['kind'], statements: string[], more: Partial<RunSpec> = {}): unknown {
    const [record, paths] = [records.get(key), { folder, file: fileOf(key), checksums: `${fileOf(key)}.sums` }];
    const limit = { pages: 10_000, quota: 'tenant', pagesAfterDelete: 10_000 } as const;
    const requests = [{ caller: undefined, calls: [callOf('runAll', [statements])] }];
    // A migration needs a connection of its own. Another schema keeps one refusal from sparing the later calls.
    const mustMigrate = record === undefined || !isShared;
    const spec = { kind, key, paths, record, mustMigrate, version: ++version, limit, requests };
    using run = engine.run({ ...spec, growthPagesMax: 10_000, recursionMs: Infinity, ...more });
    const chunks = run.first === undefined ? [] : [run.first];
    while (chunks.length > 0 && chunks.at(-1)!.after === undefined) chunks.push(run.nextChunk());
    const after = chunks.at(-1)?.after;
    for (const [at, { changes }] of chunks.entries()) {
      const keptPages = at === 0 ? (record?.pages ?? 0) : after!.pages;
      writePages(disk, paths, { keptPages, pages: after!.pages, changes }, (_, isRight) => expect(isRight).toBe(true));
    }
    if (after !== undefined)
      records.set(key, { ...after, version, migrations: 1, schema: schemas.get(key) ?? version, changedAtMs: 0 });
    if (!isShared) engine.release('');
    try {
      return settle(run.outcomes[0]![0]!);
    } catch (error) {
      return (error as Error).message;
    }
  }
  return { call, fileOf, engine, schemas, [Symbol.dispose]: () => engine.release('') };
}
