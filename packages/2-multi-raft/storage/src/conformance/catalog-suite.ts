import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import type { Catalog, CatalogRecord } from '../catalog.js';
import type { FilesFault } from '../memory/files-call.js';
import type { MemoryFiles } from '../memory/memory-files.js';
import { type Abandonable, abandoning } from './abandon.js';
import { CRASH_MOMENTS, type FaultPlan, flippedCopies, type Run, runScript } from './faults.js';
import { survivalsOf } from './log-crash.js';
import { check, equal, rejects, seededRandom, suiteTest, type Test } from './suite.js';

/** The location of a test's catalog. */
export interface CatalogUnderTest extends Abandonable<Catalog> {
  /** Opens the catalog. May be called again after the previous one was closed. */
  open(): Promise<Catalog>;
  /** Called after the test. */
  dispose?(): Promise<void>;
}

/** Options for `catalogConformance`. */
export interface CatalogConformanceOptions {
  /** Called once per test; must return a location without a catalog. */
  create(): Promise<CatalogUnderTest>;
}

/** Registers the tests that every Catalog must pass. */
export function catalogConformance(runner: ConformanceRunner, options: CatalogConformanceOptions): void {
  const test = suiteTest(runner, options);
  test('a fresh catalog is empty', async (under) => {
    const catalog = await under.open();
    equal([...(await catalog.load())], [], 'the record');
    await catalog.close();
  });
  test('values are replaced, kept and deleted by name, and survive reopening', async (under) => {
    const catalog = await under.open();
    await catalog.save(changes({ a: [1], b: [2, 3], empty: [] }));
    await catalog.save(changes({ a: [4], c: [5] }));
    await catalog.save(new Map([['b', undefined]]));
    equal(plain(await catalog.load()), { a: [4], c: [5], empty: [] }, 'the record');
    await catalog.close();
    const again = await under.open();
    equal(plain(await again.load()), { a: [4], c: [5], empty: [] }, 'the record found again');
    await again.close();
  });
  test('saves in flight take effect in order', async (under) => {
    const catalog = await under.open();
    await Promise.all(Array.from({ length: 20 }, (_, at) => catalog.save(changes({ last: [at], [`n${at}`]: [at] }))));
    await catalog.close();
    const again = await under.open();
    const record = await again.load();
    equal(record.size, 21, 'values');
    equal([...(record.get('last') ?? [])], [19], 'the last one');
    await again.close();
  });
  test('names can be any text and values any bytes', async (under) => {
    const catalog = await under.open();
    const large = Uint8Array.from({ length: 300_000 }, (_, at) => at & 0xff);
    await catalog.save(
      new Map([
        ['', Uint8Array.of(0)],
        ['größe/☃', large],
      ]),
    );
    await catalog.close();
    const again = await under.open();
    const record = await again.load();
    equal([...(record.get('') ?? [])], [0], 'the value without a name');
    const found = record.get('größe/☃');
    check(found?.length === large.length && found.every((byte, at) => byte === large[at]), 'the large value differs');
    await again.close();
  });
  test('a closed catalog refuses calls and can be closed again', async (under) => {
    const catalog = await under.open();
    await catalog.close();
    await catalog.close();
    await rejects(catalog.save(changes({ a: [1] })), 'StorageFailed', 'save');
  });
  runner.describe('durability', () => durabilityTests(test));
}

function durabilityTests(test: Test<CatalogUnderTest>): void {
  const abandon = abandoning('catalogConformance');
  test('new, replaced and deleted values survive if the catalog is abandoned right after the save', async (under) => {
    let catalog = await under.open();
    for (const [save, expected] of [
      [changes({ a: [1], b: [2] }), { a: [1], b: [2] }],
      [changes({ a: [3] }), { a: [3], b: [2] }],
      [new Map([['b', undefined]]), { a: [3] }],
    ] as const) {
      await catalog.save(save);
      await abandon(under, catalog);
      catalog = await under.open();
      equal(plain(await catalog.load()), expected, 'the record after a crash');
    }
    await catalog.close();
  });
}

/** Options for `catalogCrashConformance`. */
export interface CatalogCrashOptions {
  /** Opens the catalog over a disk with injected faults. */
  readonly open: (files: MemoryFiles) => Promise<Catalog>;
}

/** Registers the tests of a Catalog over Files with crashes, faults and flipped bits. */
export function catalogCrashConformance(runner: ConformanceRunner, { open }: CatalogCrashOptions): void {
  for (const when of CRASH_MOMENTS) {
    runner.test(`a crash ${when} any call leaves one save or the next, complete`, () =>
      catalogEverywhere(open, { kind: 'crash', when }),
    );
  }
  runner.test('a failed call loses nothing that was saved', () =>
    catalogEverywhere(open, { kind: 'fail', afterBytes: 512 }),
  );
  runner.test('a full disk loses nothing that was saved', () =>
    catalogEverywhere(open, { kind: 'fail', code: 'StorageFull' }),
  );
  runner.test('a flipped bit is StorageCorrupt, never an empty or a wrong record', async () => {
    const run = await runSaves(open, undefined);
    for (const { flipped, where } of flippedCopies(run.files)) {
      await rejects(load(open, flipped), 'StorageCorrupt', `a load with ${where}`);
    }
  });
}

const SAVES = 5;

interface SaveRun extends Run {
  readonly saved: number;
  readonly issued: number;
}

async function runSaves(open: CatalogCrashOptions['open'], plan: FaultPlan | undefined): Promise<SaveRun> {
  let saved = 0;
  let issued = 0;
  const run = await runScript(plan, async (files) => {
    const catalog = await open(files);
    while (issued < SAVES) {
      issued++;
      await catalog.save(changes({ count: [issued], [`n${issued}`]: Array.from({ length: 300 }, () => issued) }));
      saved = issued;
    }
    await catalog.close();
  });
  return { ...run, saved, issued };
}

async function catalogEverywhere(open: CatalogCrashOptions['open'], fault: FilesFault): Promise<void> {
  const whole = await runSaves(open, undefined);
  const random = seededRandom(3);
  for (let call = 1; call <= whole.files.calls; call++) {
    const run = await runSaves(open, { call, fault });
    if (!run.files.isDead) equal(run.files.openHandles, [], `call ${call}: files still open`);
    for (const survival of [...survivalsOf(run.files, 32, random), 'process' as const]) {
      const left = run.files.crash(survival);
      const count = await load(open, left);
      check(
        count >= run.saved && count <= run.issued,
        `call ${call}: found save ${count}; ${run.saved} were resolved and ${run.issued} started`,
      );
      const again = await load(open, left.crash('none'));
      check(again === count, `call ${call}: found save ${count}, but after a power cut save ${again}`);
    }
  }
}

/** Loads the catalog and returns the number of its save. Throws if the save is incomplete. */
async function load(open: CatalogCrashOptions['open'], files: MemoryFiles): Promise<number> {
  const catalog = await open(files);
  const record = await catalog.load();
  const count = record.get('count')?.[0] ?? 0;
  equal(record.size, count === 0 ? 0 : count + 1, `values of save ${count}`);
  for (let save = 1; save <= count; save++) {
    const value = record.get(`n${save}`);
    check(value?.length === 300 && value.every((byte) => byte === save), `the value of save ${save} is incomplete`);
  }
  await catalog.close();
  return count;
}

function changes(values: Record<string, readonly number[]>): Map<string, Uint8Array> {
  return new Map(Object.entries(values).map(([name, bytes]) => [name, Uint8Array.from(bytes)]));
}

function plain(record: CatalogRecord): Record<string, number[]> {
  return Object.fromEntries(
    [...record].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, bytes]) => [name, [...bytes]]),
  );
}
