import { crc32c } from '@flotilla/bytes';
import { KvStateMachine } from '@flotilla/kv';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryDisk } from '../../test/memory-disk.js';
import { ChangeEncoder, NO_FILE } from '../format/change-encoder.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { encodeEntry, type TenantEntry } from '../format/tenant-entry.js';
import { vshardOfTenant } from '../format/tenant-record.js';
import { pinSnapshot } from '../replica/snapshot-source.js';
import { TenantMachine } from '../replica/tenant-machine.js';

const [STAYING, LEAVING] = ['staying', ['Grüße/a', 'b']] as const;
const SPLIT = { child: 2, vshards: LEAVING.map(vshardOfTenant).toSorted((one, other) => one - other) };
const resolved = (): Promise<void> => Promise.resolve();

async function opened(disk = memoryDisk(), group = 1) {
  const keys = new KvStateMachine();
  const machine = new TenantMachine(keys, {
    disk,
    markFolder: resolved,
    pause: resolved,
    released() {},
    changing() {},
  });
  await machine.open({ group, folder: `machines/group-${group}` });
  let index = 0;
  const fileOf = (key: string) => disk.files.get(machine.replica!.files.pathsOf(key).file);
  const apply = (entry: TenantEntry) => machine.apply([{ index: ++index, term: 1, data: encodeEntry(entry) }])[0]!;
  /** The change that gives a file this size, and fills some of its pages. */
  const changeOf = (key: string, pages: number, written: readonly number[], replaces = false) => {
    const [record, old] = [machine.replica!.directory.get(key), fileOf(key)!];
    const before = replaces ? NO_FILE : (record ?? NO_FILE);
    const oldPage = (page: number) => old.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES);
    const { changes, after } = new ChangeEncoder({
      before,
      pages,
      written: [...new Set(written)].filter((page) => page <= pages).toSorted((one, other) => one - other),
      readWritten: (_, target) => target.fill(index + 1),
      readOld: (page, target) => target.set(oldPage(page)),
      checksumOf: (page) => crc32c(oldPage(page)),
      changed() {},
      damaged: () => new Error('damaged'),
    }).next();
    const next = { ...after!, version: index + 1, migrations: 0, schema: 0, changedAtMs: 0 };
    return { key, base: record?.version ?? 0, record: next, keptPages: before.pages, changes };
  };
  const write = (...change: Parameters<typeof changeOf>) => apply({ kind: 'change', ...changeOf(...change) });
  return { disk, keys, machine, fileOf, apply, changeOf, write };
}

type Parent = Awaited<ReturnType<typeof opened>>;

async function withTenants(): Promise<Parent> {
  const parent = await opened();
  for (const key of [STAYING, ...LEAVING]) parent.write(key, 3, [1, 2]);
  return parent;
}

async function childOf({ disk, machine }: Parent, held: AsyncIterable<Uint8Array>): Promise<Parent> {
  const child = await opened(disk, 2);
  await machine.diskForks.fill(2, child.machine, held);
  return child;
}

test('a copy ends with the files of the fork, whatever changes between its steps', async () => {
  const change = fc.record({
    key: fc.constantFrom(STAYING, ...LEAVING),
    pages: fc.constantFrom(0, 2, 100, 129, 250),
    written: fc.array(fc.integer({ min: 1, max: 250 }), { maxLength: 3 }),
    replaces: fc.boolean(),
  });
  const property = fc.property(fc.array(change, { minLength: 4, maxLength: 12 }), async (changes) => {
    const [parent, left] = [await opened(), [...changes]];
    const applyNext = async (): Promise<void> => {
      const { key, pages, written, replaces } = left.shift() ?? {};
      if (key === undefined) return;
      if (pages! > 0) parent.write(key, pages!, written!, replaces);
      else parent.apply({ kind: 'remove', key, base: parent.machine.replica!.directory.get(key)?.version ?? 0 });
    };
    for (const key of LEAVING) parent.write(key, 250, [1, 200]);
    let child!: Parent;
    using copy = parent.machine.diskForks.copy(SPLIT, {
      emptyFolder: async () => 'machines/group-2',
      open: async () => (child = await opened(parent.disk, 2)).machine,
      checkpoint: resolved,
      afterCheckpointOfParent: resolved,
      pause: applyNext,
    });
    while (left.length > 0) await copy.catchUp();
    await copy.finish(parent.machine.fork(SPLIT).read());
    const filesOf = ({ machine }: Parent, key: string) => {
      const { file, checksums } = machine.replica!.files.pathsOf(key);
      return [file, checksums].map((path) => parent.disk.files.has(path) && crc32c(parent.disk.files.get(path)!));
    };
    for (const key of LEAVING) expect(filesOf(child, key)).toEqual(filesOf(parent, key));
    expect([child.machine.replica!.files.doubted, child.fileOf(STAYING)]).toEqual([[], undefined]);
  });
  await fc.assert(property, { numRuns: 25 });
});

test('after the fork, no entry changes a leaving tenant, and the totals leave it out', async () => {
  const parent = await withTenants();
  const late = parent.changeOf('b', 3, [1]);
  const before = parent.fileOf('b')!.slice();
  parent.machine.fork(SPLIT);
  const entries: TenantEntry[] = [
    { kind: 'change', ...late },
    { kind: 'change', ...parent.changeOf('b', 3, [1]) },
    { kind: 'stage', key: 'b', version: 9, chunk: 0, changes: late.changes },
    { kind: 'remove', key: 'b', base: 0 },
  ];
  expect(entries.map((entry) => parent.apply(entry).length)).toEqual([1, 1, 1, 1]);
  const { directory } = parent.machine.replica!;
  expect([parent.fileOf('b'), directory.get('b'), directory.pages]).toEqual([before, undefined, 3]);
  expect(() => directory.checkOwns('b')).toThrow(expect.objectContaining({ code: 'WrongOwner' }));
});

test('the fork finishes a committed large change, and drops one that is only staged', async () => {
  const parent = await withTenants();
  for (const key of LEAVING) {
    const { changes, ...change } = parent.changeOf(key, 5, [4]);
    parent.apply({ kind: 'stage', key, version: change.record.version, chunk: 0, changes });
    if (key === 'b') parent.apply({ kind: 'commit', ...change, chunks: 1 });
  }
  expect(parent.machine.diskForks.isBusy(SPLIT)).toBe(true);
  const { directory, files } = (await childOf(parent, parent.machine.fork(SPLIT).read())).machine.replica!;
  expect([LEAVING.map((key) => directory.get(key)!.pages), files.doubted]).toEqual([[3, 5], []]);
  expect(parent.machine.replica!.large.all).toEqual([]);
});

test('a damaged file is doubted in the child, and holds up no other', async () => {
  const parent = await withTenants();
  parent.fileOf('b')![0]! ^= 1;
  const child = await childOf(parent, parent.machine.fork(SPLIT).read());
  expect(child.machine.replica!.files.doubted).toEqual(['b']);
});

test.for([0, 1_000])('a snapshot since revision %i has the frozen files, also if no tenant stays', async (base) => {
  const [sender, receiver] = [await opened(), await opened()];
  for (const key of LEAVING) sender.write(key, 3, [1]);
  const [held, replica] = [sender.machine.fork(SPLIT), sender.machine.replica!];
  const snapshot = base === 0 ? sender.machine.snapshot() : pinSnapshot(sender.keys, replica.files, replica, base);
  await receiver.machine.restore(snapshot.read());
  const { directory, files } = (await childOf(receiver, held.read())).machine.replica!;
  expect([directory.pages, files.doubted]).toEqual([6, []]);
});

test('the frozen files go only after a checkpoint, and the log that has their pages is erased', async () => {
  const parent = await withTenants();
  parent.machine.fork(SPLIT);
  const { diskForks } = parent.machine;
  const checkpoint = async (): Promise<void> => expect(parent.fileOf('b')).toBeDefined();
  expect(diskForks.hasLeftovers).toBe(true);
  await diskForks.deleteLeftovers({ index: 7, checkpoint, step: async (work) => await work() });
  expect([diskForks.hasLeftovers, parent.machine.eraseThrough]).toEqual([false, 7]);
  expect([STAYING, ...LEAVING].map((key) => parent.fileOf(key) !== undefined)).toEqual([true, false, false]);
});

test('the removal of a tenant from a child reaches the folders of its parent that were set aside', async () => {
  const parent = await withTenants();
  const child = await childOf(parent, parent.machine.fork(SPLIT).read());
  parent.disk.rename('machines/group-1', 'machines/group-1.kept-1');
  child.apply({ kind: 'remove', key: 'b', base: child.machine.replica!.directory.get('b')!.version });
  expect([...parent.disk.files.keys()].filter((path) => path.endsWith('/b.sqlite'))).toEqual([]);
});
