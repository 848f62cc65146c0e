import { temporaryFolder } from '@flotilla/fleet';
import type { RunSpec } from '@flotilla/tenants/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { tenantsIn } from '../../test/engine-tenants.js';
import { SharedFile } from './shared-file.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const times = (count: number, text: (at: number) => string) => Array.from({ length: count }, (_, at) => text(at));
/** On Deno, a query would be compiled in two forms. */
const withList = (length: number): string => `DELETE FROM t WHERE id IN (${times(length, () => '?').join()})`;
/** Deno has a larger allowance. */
const scaled = (count: number): number => Math.floor(count * ('deno' in process.versions ? 1.7 : 1));
/** On Node, each of these counts as about 1.3 MB. */
const LOADS = {
  statements: times(scaled(600), (at) => `DELETE FROM t WHERE id = ${at}`),
  lists: times(scaled(15), (at) => withList(500 + at)),
  schema: times(scaled(64), (table) => `CREATE TABLE t${table} (${times(200, (at) => `column_${at} INTEGER`).join()})`),
};

/** Its tenants get connections of their own, and 2.4 MiB more for their schemas and statements. */
async function openTenants() {
  const folder = await temporaryFolder();
  const tenants = tenantsIn(folder.path, true);
  onTestFinished(() => (tenants[Symbol.dispose](), folder[Symbol.asyncDispose]()));
  Object.assign(tenants.engine, { openMax: 100, share: 1 / 40 });
  return {
    engine: tenants.engine,
    run: (key: string, statements: string[]) => tenants.call(key, 'commands', statements, { mustMigrate: true }),
    open: () => KEYS.filter((key) => tenants.engine.isOpen({ paths: { file: tenants.fileOf(key) } } as RunSpec)),
  };
}

test.for(['statements', 'lists', 'schema'] as const)('the memory of open tenants includes their %s', async (load) => {
  const { engine, run, open } = await openTenants();
  for (const key of KEYS) run(key, LOADS[load]);
  if (load === 'schema') {
    engine.release('');
    for (const key of KEYS) run(key, ['SELECT 1']);
  }
  expect([open(), engine.hasRoom]).toEqual([['e', 'f'], false]);
});

test('tenants with few statements stay open, while those with many are closed', async () => {
  const { run, open } = await openTenants();
  for (const key of KEYS) run(key, key < 'c' ? ['SELECT 1'] : LOADS.lists);
  expect(open()).toEqual(['a', 'b', 'e', 'f']);
});

test('a statement that is repeated counts once', async () => {
  const { run, open } = await openTenants();
  const repeated = times(1_000, () => withList(10));
  for (const key of ['a', 'b']) run(key, repeated);
  expect(open()).toEqual(['a', 'b']);
});

test('the only open tenant may exceed the share of its thread, up to 16 MiB', async () => {
  const { run, open } = await openTenants();
  run('a', [withList(30_000)]);
  expect(open()).toEqual(['a']);
  for (const length of [30_001, 30_002, 30_003]) run('a', [withList(length)]);
  expect(open()).toEqual([]);
});

test('the shared connection is replaced once it has compiled 16 MiB of statements', async () => {
  await using folder = await temporaryFolder();
  using tenants = tenantsIn(folder.path, true);
  for (const key of KEYS) tenants.call(key, 'commands', ['SELECT 1']);
  tenants.engine.release('');
  const load = vi.spyOn(SharedFile.prototype, 'load');
  onTestFinished(() => load.mockRestore());
  for (const [at, key] of KEYS.entries()) tenants.call(key, 'commands', [withList(30_000 + at)]);
  expect([load.mock.calls.length, new Set(load.mock.contexts).size]).toEqual([6, 2]);
});
