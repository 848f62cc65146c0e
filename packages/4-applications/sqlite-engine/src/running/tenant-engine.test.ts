import { temporaryFolder } from '@flotilla/fleet';
import { callOf, isReturned, settle } from '@flotilla/machine-format/internal';
import { RECURSION_MS, type RunSpec } from '@flotilla/tenants/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import type { Database } from '../database-api.js';
import { migrationOf } from '../schema-changes/migration-files.js';
import { TimeSlices } from './time-slices.js';
import { TenantEngine } from './tenant-engine.js';

const ENDLESS = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n';
const read = (db: Database, sql: string) => db.prepare(sql).all();
/** The clock of the time limits. */
let nowMs = 0;
let loopsBegun = 0;
function loop(db: Database, sql: string) {
  loopsBegun++;
  for (const statement = db.prepare(sql); ;) statement.get();
}
const FUNCTIONS = {
  commands: {
    run: (db: Database, sql: string) => db.exec(sql),
    /** Each of its statements is short. */
    repeat(db: Database, sql: string) {
      db.exec('INSERT INTO t VALUES (1)');
      for (const until = nowMs + 700; nowMs < until;) db.exec(sql);
    },
    insert: (db: Database, text: string) => db.sql.exec('INSERT INTO t VALUES (?)', text).rowsWritten,
    bindUndefined: (db: Database, sql: string) =>
      db.prepare(sql).run((sql.includes(':a') ? { a: undefined } : undefined) as never),
    bindUnknownName: (db: Database, sql: string) =>
      db.prepare(sql, { allowUnknownNamedParameters: true }).run({ a: 1, b: undefined } as never).changes,
    loop,
    ignoreError(db: Database, sql: string) {
      try {
        db.exec(sql);
      } catch {
        // A program may do that.
      }
    },
  },
  queries: {
    read,
    loop,
    readOften(db: Database, sql: string) {
      for (const until = nowMs + 2 * RECURSION_MS.repeatedQuery; nowMs < until;) read(db, sql);
    },
    readEndlessly(db: Database, sql: string) {
      for (const _ of db.prepare(sql).iterate());
    },
  },
};

/** Its tenants are all missing. The time limits read the host's clock, which here moves only when it is read. */
async function newEngine({ msPerReading = 0, migration = 'CREATE TABLE t (a); INSERT INTO t VALUES (random())' } = {}) {
  const folder = await temporaryFolder();
  vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += msPerReading));
  const migrations = [migrationOf('first', migration)];
  const engine = new TenantEngine(
    { migrations, scratch: `${folder.path}/`, pagesMax: 100 },
    FUNCTIONS,
    manualRuntime(),
  );
  onTestFinished(() => (engine.release(''), folder[Symbol.asyncDispose]()));
  const orderOf = (kind: RunSpec['kind'], calls: [string, string][], more: Partial<RunSpec> = {}): RunSpec => ({
    kind,
    key: 'a',
    paths: { folder: folder.path, file: `${folder.path}/a.sqlite`, checksums: '' },
    record: undefined,
    mustMigrate: true,
    version: 1,
    limit: { pages: 1_000, quota: 'tenant', pagesAfterDelete: 1_000 },
    growthPagesMax: 1_000,
    recursionMs: 20,
    requests: calls.map(([name, sql]) => ({ caller: undefined, calls: [callOf(name, [sql])] })),
    ...more,
  });
  return { engine, orderOf };
}

test('the queries of all missing tenants share one empty database', async () => {
  const { engine, orderOf } = await newEngine();
  const [one, other] = ['a', 'b'].map((key) => {
    using run = engine.run(orderOf('queries', [['read', 'SELECT hex(a) FROM t']], { key }));
    return settle(run.outcomes[0]![0]!);
  });
  expect(one).toEqual(other);
});

test('a template does not let a tenant outgrow its limit', async () => {
  const { engine, orderOf } = await newEngine({ migration: 'CREATE TABLE t AS SELECT zeroblob(3000000)' });
  const spec = orderOf('commands', [['run', 'SELECT 1']]);
  expect(() => engine.run(spec)).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
});

test('foreign keys may be switched on, since they always are, but not off', async () => {
  const { engine, orderOf } = await newEngine();
  for (const [kind, name] of [
    ['queries', 'read'],
    ['commands', 'run'],
  ] as const) {
    using run = engine.run(
      orderOf(
        kind,
        ['= ON', '(1);', '= OFF'].map((value) => [name, `PRAGMA foreign_keys ${value}`]),
      ),
    );
    expect(run.outcomes.map(([outcome]) => isReturned(outcome!))).toEqual([true, true, false]);
  }
});

test.each([
  ['run', 'SELECT 1; DELETE FROM t ORDER BY a LIMIT 1', 'WHERE rowid IN (SELECT rowid FROM t ORDER BY a LIMIT 1)'],
  ['insert', 'o\0ce', "replaceAll('\\0', '')"],
])('what only workerd takes is refused with the code to write instead: %s %j', async (name, argument, code) => {
  const { engine, orderOf } = await newEngine();
  using run = engine.run(orderOf('commands', [[name, argument]]));
  const refusal = { code: 'InvalidArgument', message: expect.stringContaining(code) };
  expect(() => settle(run.outcomes[0]![0]!)).toThrow(expect.objectContaining(refusal));
});

test.each(['INSERT INTO t VALUES (?)', 'INSERT INTO t VALUES (:a)', 'SELECT ?', 'SELECT :a'])(
  'a parameter that is undefined is refused on every runtime: %s',
  async (sql) => {
    const { engine, orderOf } = await newEngine();
    using run = engine.run(orderOf('commands', [['bindUndefined', sql]]));
    expect(() => settle(run.outcomes[0]![0]!)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
  },
);

test('a property that is undefined does no harm if the statement may ignore it', async () => {
  const { engine, orderOf } = await newEngine();
  using run = engine.run(orderOf('commands', [['bindUnknownName', 'INSERT INTO t VALUES (:a)']]));
  expect(settle(run.outcomes[0]![0]!)).toBe(1);
});

test('a query cannot make a value that is far larger than its tenant', async () => {
  const { engine, orderOf } = await newEngine();
  using run = engine.run(orderOf('queries', [['read', 'SELECT length(randomblob(300000000))']]));
  expect(() => settle(run.outcomes[0]![0]!)).toThrow(expect.objectContaining({ errcode: 18 }));
});

test('after a write that found no space, the calls before it run again on a new connection', async () => {
  const { engine, orderOf } = await newEngine();
  const small: [string, string] = ['run', 'INSERT INTO t VALUES (1)'];
  const large: [string, string] = ['ignoreError', 'INSERT INTO t VALUES (zeroblob(4000000))'];
  const begun: number[] = [];
  using before = engine.run(orderOf('commands', [small, large, small]), (index) => (begun.push(index), () => false));
  expect([before.outcomes.length, before.first !== undefined]).toEqual([1, true]);
  expect(begun.at(-1)).toBe(0);
  using refused = engine.run(orderOf('commands', [large, small]));
  expect([refused.outcomes.length, refused.first]).toEqual([1, undefined]);
  expect(() => settle(refused.outcomes[0]![0]!)).toThrow(expect.objectContaining({ code: 'QuotaExceeded' }));
});

test('endless recursion fails its call, also if the function catches the error', async () => {
  const { engine, orderOf } = await newEngine({ msPerReading: 1 });
  for (const [kind, name] of [
    ['queries', 'read'],
    ['commands', 'ignoreError'],
  ] as const) {
    using run = engine.run(orderOf(kind, [[name, ENDLESS]]));
    expect(() => settle(run.outcomes[0]![0]!)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
    expect(run.first).toBeUndefined();
  }
});

test.for([
  { growthPagesMax: 10, code: 'QuotaExceeded' },
  { growthPagesMax: 1_000, code: 'InvalidConfig' },
])(
  'a huge migration fails with $code if the disk had room for $growthPagesMax pages, whatever it has now',
  async ({ growthPagesMax, code }) => {
    const { engine, orderOf } = await newEngine({ migration: 'CREATE TABLE t AS SELECT zeroblob(4000000) AS a' });
    const order = orderOf('commands', [['run', 'DELETE FROM t']], { growthPagesMax });
    expect(() => engine.run(order)).toThrow(expect.objectContaining({ code }));
  },
);

test('the limit on recursion is for each statement, and not for their sum', async () => {
  const { engine, orderOf } = await newEngine({ msPerReading: 1 });
  using run = engine.run(
    orderOf('commands', [['repeat', ENDLESS.replace('FROM n)', 'FROM n LIMIT 2000)')]], { recursionMs: 500 }),
  );
  expect(settle(run.outcomes[0]![0]!)).toBeUndefined();
});

test('a query whose last run has not ended keeps its usual time for statements that are not recursive', async () => {
  const { engine, orderOf } = await newEngine({ msPerReading: 1 });
  using run = engine.run(orderOf('queries', [['readOften', 'SELECT 1']], { recursionMs: RECURSION_MS.repeatedQuery }));
  expect(settle(run.outcomes[0]![0]!)).toBeUndefined();
});

const ENDLESS_LOOPS = [
  ['queries', 'loop', 'SELECT 1'],
  ['queries', 'readEndlessly', `SELECT 1 FROM ${Array(40).fill("json_each('[1,2]')").join()}`],
  ['commands', 'loop', 'SELECT 1'],
  ['commands', 'loop', 'UPDATE t SET a = 1'],
] as const;

test.each(ENDLESS_LOOPS)(
  'a loop ends at its time limit, or when it is interrupted: %s, %s',
  async (kind, name, sql) => {
    const { engine, orderOf } = await newEngine({ msPerReading: 1 });
    let checksLeft = 50;
    for (const [recursionMs, isInterrupted] of [
      [20, () => false],
      [Infinity, () => --checksLeft < 0],
    ] as const) {
      using run = engine.run(orderOf(kind, [[name, sql]], { recursionMs }), () => isInterrupted);
      expect(() => settle(run.outcomes[0]![0]!)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
      expect(run.first).toBeUndefined();
    }
  },
);

test('a command that has met its time limit in a shared transaction does not get that time again', async () => {
  const { engine, orderOf } = await newEngine({ msPerReading: 1 });
  const before = loopsBegun;
  using run = engine.run(
    orderOf('commands', [
      ['loop', 'UPDATE t SET a = 1'],
      ['run', 'SELECT 1'],
    ]),
  );
  expect(() => settle(run.outcomes[0]![0]!)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
  expect(loopsBegun - before).toBe(1);
});

test('on the event loop, the fourth large change of one command waits, and other commands do not', async () => {
  const { engine, orderOf } = await newEngine();
  const runner = new TimeSlices(manualRuntime());
  const begun: string[] = [];
  const start = (name: string, bytes: number) =>
    runner.run(name, () => {
      begun.push(name);
      return engine.run(orderOf('commands', [['run', `INSERT INTO t VALUES (zeroblob(${bytes}))`]]));
    });
  const large = [1, 2, 3, 4].map(() => start('large', 1_200_000));
  using _small = await start('small', 10);
  expect(begun).toEqual(['large', 'large', 'large', 'small']);
  for (const run of large) (await run)[Symbol.dispose]();
  expect(begun).toHaveLength(5);
});
