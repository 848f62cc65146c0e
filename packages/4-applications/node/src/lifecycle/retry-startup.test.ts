import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { retryStartup, transientFailure } from './retry-startup.js';

const system = (code: string): Error => Object.assign(new Error(code), { code });
const wrongConfig = (cause?: unknown): FlotillaError =>
  new FlotillaError('InvalidConfig', { message: 'listen: no', details: { key: 'listen', reason: 'no' }, cause });
const failedStorage = (code: string): FlotillaError =>
  new FlotillaError('StorageFailed', {
    message: code,
    details: { operation: 'open', path: '/d' },
    cause: system(code),
  });
const locked = new FlotillaError('StorageLocked', { message: 'in use', details: { path: '/d' } });

test.each([
  ['an absent address', wrongConfig(system('EADDRNOTAVAIL')), true],
  ['a name without an address', wrongConfig(system('ENOTFOUND')), true],
  ['a clock behind its certificate', wrongConfig(system('CERT_NOT_YET_VALID')), true],
  ['a cause further down', wrongConfig(wrongConfig(new Error('x', { cause: system('EAI_AGAIN') }))), true],
  ['a read-only disk', failedStorage('EROFS'), true],
  ['a folder that is protected until its disk is mounted', failedStorage('EPERM'), true],
  ['a folder in use', locked, true],
  ['a misspelt setting', wrongConfig(), false],
  ['a port that only the administrator may use', wrongConfig(system('EACCES')), false],
  ['a missing certificate file', wrongConfig(system('ENOENT')), false],
  ['a file where the folder should be', failedStorage('ENOTDIR'), false],
  ['a broken disk', failedStorage('EIO'), false],
  ['a bug', new TypeError('x'), false],
])('%s is classified as transient or permanent', (_, error, passes) => {
  expect(transientFailure(error) !== undefined).toBe(passes);
});

/** Attempts that fail with these errors in turn, and then succeed; what was logged, by second. */
function waiting(errors: (attempt: number) => Error | undefined) {
  const world = new VirtualWorld({ seed: 1 });
  const logged: [number, string, unknown][] = [];
  const reasons: (string | undefined)[] = [];
  const log = (event: string, fields?: Readonly<Record<string, unknown>>): void => {
    logged.push([world.now() / 1_000, event, fields?.['for'] ?? fields?.['waitedSeconds']]);
  };
  const stop = new AbortController();
  let attempt = 0;
  const result = retryStartup(
    async () => {
      const error = errors(attempt++);
      if (error !== undefined) throw error;
      return 'started';
    },
    {
      runtime: world.createRuntime(),
      logger: { info: log, warn: log },
      signal: stop.signal,
      waitMs: { predecessor: 5_000, computer: Infinity },
      waitingFor: (reason) => reasons.push(reason),
    },
  );
  return { world, result, logged, reasons, stop };
}

test('the reason for waiting is logged at once, at growing intervals, and when it changes', async () => {
  const { world, result, logged, reasons } = waiting((attempt) =>
    attempt < 100 ? wrongConfig(system('EADDRNOTAVAIL')) : attempt < 102 ? failedStorage('EROFS') : undefined,
  );
  expect(await world.settle(result, { deadlineMs: 200_000 })).toBe('started');
  expect(logged).toEqual([
    [0, 'start.waiting', 'InvalidConfig: listen: no'],
    [10, 'start.waiting', 'InvalidConfig: listen: no'],
    [30, 'start.waiting', 'InvalidConfig: listen: no'],
    [70, 'start.waiting', 'InvalidConfig: listen: no'],
    [100, 'start.waiting', 'StorageFailed: EROFS'],
    [102, 'start.continues', 102],
  ]);
  expect(reasons.at(-2)).toBe('StorageFailed: EROFS');
  expect(reasons.at(-1)).toBeUndefined();
});

test('a locked folder is retried only briefly', async () => {
  const { world, result } = waiting(() => locked);
  await expect(world.settle(result)).rejects.toBe(locked);
  expect(world.now()).toBe(5_000);
});

test('a permanent error ends the start at once, even after retries', async () => {
  const wrong = wrongConfig();
  const { world, result } = waiting((attempt) => (attempt === 0 ? locked : wrong));
  await expect(world.settle(result)).rejects.toBe(wrong);
});

test('an interrupt ends the wait', async () => {
  const { world, result, stop } = waiting(() => failedStorage('ENOENT'));
  await world.advance(1_500);
  stop.abort();
  await expect(world.settle(result)).rejects.toBe(stop.signal.reason);
});
