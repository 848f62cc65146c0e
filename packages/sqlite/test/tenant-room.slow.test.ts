import { freePort, smallDisk, temporaryFolder } from '@flotilla/fleet';
import { expect, test, type TestContext } from 'vitest';
import { type Database, replicateSqlite } from '../src/index.js';

async function onSmallDisk(context: TestContext) {
  const stack = new AsyncDisposableStack();
  context.onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const disk = stack.use(await smallDisk(`${path}/disk`, '256m'));
  if (disk === undefined) return context.skip('this user may not mount a file system');
  const seen = { failures: [] as unknown[], mostMebibytes: 0 };
  const member = await replicateSqlite({
    migrations: ['CREATE TABLE files (content)'],
    commands: {
      fill(db: Database, mebibytes: number) {
        for (let done = 1; done <= mebibytes; done++) {
          db.exec('INSERT INTO files VALUES (randomblob(1048576))');
          seen.mostMebibytes = Math.max(seen.mostMebibytes, done);
        }
      },
    },
    numGroups: 2,
    listen: `ws://127.0.0.1:${await freePort()}`,
    folder: `${disk.path}/data`,
    onFailed: (error) => void seen.failures.push(error),
  });
  stack.use(member);
  const fill = (key: string, mebibytes: number): Promise<string> =>
    member
      .of(key, { timeoutMs: 100_000 })
      .fill(mebibytes)
      .then(
        () => 'done',
        ({ code }) => code,
      );
  return { seen, fill };
}

test('large changes that fit only one at a time stop no replica', async (context) => {
  const { seen, fill } = await onSmallDisk(context);
  const outcomes = await Promise.all(['a', 'b', 'c', 'd', 'e'].map((key) => fill(key, 25)));
  expect(seen.failures).toEqual([]);
  expect(new Set(outcomes).add('QuotaExceeded')).toEqual(new Set(['done', 'QuotaExceeded']));
});

test('a command that never stops adding is ended before the disk is full', async (context) => {
  const { seen, fill } = await onSmallDisk(context);
  expect([await fill('a', Infinity), await fill('a', 1)]).toEqual(['QuotaExceeded', 'done']);
  expect(seen.mostMebibytes).toBeLessThan(256 / 2);
});
