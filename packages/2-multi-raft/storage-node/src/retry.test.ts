import { describe, expect, test, vi } from 'vitest';
import { retried } from './retry.js';

/** Fails so many times with the code, then succeeds. The clock moves only with the calls, by 500 ms each. */
function failing(code: string, times: number) {
  const calls = { count: 0 };
  vi.spyOn(performance, 'now').mockImplementation(() => 500 * calls.count);
  const work = async () => {
    calls.count++;
    if (calls.count <= times) throw Object.assign(new Error(code), { code });
    return 'done';
  };
  return { calls, work };
}

describe('transient file system errors', () => {
  test.each([
    ['EMFILE', 'open'],
    ['ENFILE', 'other'],
    ['EAGAIN', 'other'],
    ['EPERM', 'names'],
    ['EACCES', 'names'],
    ['EBUSY', 'names'],
  ] as const)('%s from %s is retried', async (code, operation) => {
    const { work } = failing(code, 3);
    expect(await retried(operation, work)).toBe('done');
  });

  test('any other error is thrown at once', async () => {
    for (const [code, operation] of [
      ['EIO', 'names'],
      ['ENOSPC', 'other'],
      ['EACCES', 'other'],
    ] as const) {
      const { calls, work } = failing(code, 1);
      await expect(retried(operation, work)).rejects.toMatchObject({ code });
      expect(calls.count).toBe(1);
    }
  });

  test('a persistent error is thrown after the last retry', async () => {
    const { calls, work } = failing('EBUSY', Number.POSITIVE_INFINITY);
    await expect(retried('names', work)).rejects.toMatchObject({ code: 'EBUSY' });
    expect(calls.count).toBeGreaterThan(5);
  });
});
