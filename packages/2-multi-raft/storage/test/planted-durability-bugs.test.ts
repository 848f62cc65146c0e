// Each of these parts is correct as long as it is closed. The suites must find that it is not durable.
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  catalogConformance,
  type ConformanceRunner,
  logEngineConformance,
  snapshotStoreConformance,
} from '../src/conformance.js';
import { FileCatalog, FileSnapshotStore, type GroupWrite, type LogStore, storeLogEngine } from '../src/index.js';
import type { MemoryFiles } from '../src/memory.js';
import { onMemoryFiles } from './abandonable-files.js';
import { listStore } from './list-store.js';

/** Runs the tests of durability of a suite, and returns the messages of those that fail. */
async function failuresOf(suite: (runner: ConformanceRunner) => void): Promise<string> {
  const tests: (() => Promise<void>)[] = [];
  let section = '';
  suite({
    describe(name, body) {
      section = name;
      body();
      section = '';
    },
    test: (_, body) => {
      if (section === 'durability') tests.push(body);
    },
  });
  const results = await Promise.allSettled(tests.map((body) => body()));
  return results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : [])).join('\n');
}

/** How many of the pending writes a store commits before it acknowledges them all. */
type Commits = (pending: readonly GroupWrite[], disk: readonly GroupWrite[]) => number;

function lazyStore(disk: GroupWrite[], commits: Commits): LogStore {
  const pending: GroupWrite[] = [];
  return {
    ...listStore(disk),
    write(writes) {
      pending.push(...writes);
      disk.push(...pending.splice(0, commits(pending, disk)));
    },
    close: () => void disk.push(...pending),
  };
}

const allIf = (condition: boolean): number => (condition ? Infinity : 0);
const isVote = ({ group, hardState, entries }: GroupWrite, before: GroupWrite | undefined): boolean =>
  entries === undefined && group === before?.group && hardState?.term === before.hardState?.term;

test.for<[string, Commits]>([
  ['only when it is closed', () => 0],
  ['every third write', (pending) => allIf(pending.length >= 3)],
  ['only writes with entries', (pending) => allIf(pending.some(({ entries }) => entries !== undefined))],
  ['a new term, but not a vote', (pending, disk) => allIf(!pending.every((write) => isVote(write, disk.at(-1))))],
  ['no removal of a group', (pending) => allIf(!pending.every(({ removed, entries }) => removed && !entries))],
  ['only the first group of a batch', () => 1],
  ['only a part of merged appends', () => 4],
])('the suite fails a log that commits %s', async ([, commits]) => {
  const create = async () => {
    let disk: GroupWrite[] = [];
    return { open: async () => storeLogEngine(lazyStore(disk, commits)), abandon: () => void (disk = [...disk]) };
  };
  const failures = await failuresOf((runner) => logEngineConformance(runner, { create, supports: { lock: false } }));
  expect(failures).toContain('the recovered log is not a prefix');
});

const withoutFolderSync = (files: MemoryFiles): MemoryFiles => Object.assign(files, { syncFolder: async () => {} });

test('the suite fails a catalog that does not sync its folder', async () => {
  const create = async () =>
    onMemoryFiles((files) => FileCatalog.open({ files: withoutFolderSync(files), folder: 'a' }));
  expect(await failuresOf((runner) => catalogConformance(runner, { create }))).toContain('the record after a crash');
});

test('the suite fails a snapshot store that does not sync its folder', async () => {
  const create = async () =>
    onMemoryFiles((files) => FileSnapshotStore.open({ files: withoutFolderSync(files), folder: 'a' }));
  expect(await failuresOf((runner) => snapshotStoreConformance(runner, { create }))).toContain(
    'the list after a crash',
  );
});

test('without abandon, the suite warns once that it has not checked durability', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const create = async () => {
    const disk: GroupWrite[] = [];
    return { open: async () => storeLogEngine(listStore(disk)) };
  };
  expect(await failuresOf((runner) => logEngineConformance(runner, { create, supports: { lock: false } }))).toBe('');
  expect(warn.mock.calls).toEqual([[expect.stringContaining('has not checked durability')]]);
});
