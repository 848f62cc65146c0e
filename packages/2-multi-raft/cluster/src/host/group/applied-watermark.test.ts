import { FlotillaError } from '@flotilla/errors';
import { describe, expect, test } from 'vitest';
import { AppliedWatermark } from './applied-watermark.js';

describe('AppliedWatermark', () => {
  test('wakes only the waiters whose index is reached', async () => {
    const mark = new AppliedWatermark(3);
    expect(await mark.wait(3)).toBe('reached');
    const woken: number[] = [];
    for (const index of [6, 4, 5, 4]) void mark.wait(index).then(() => woken.push(index));
    mark.advance(5);
    await Promise.resolve();
    expect(woken.toSorted()).toEqual([4, 4, 5]);
    expect(mark.watching).toBe(1);
  });

  test('never decreases', () => {
    const mark = new AppliedWatermark(3);
    expect(() => mark.advance(2)).toThrow(/would fall from 3 to 2/);
  });

  test('after the group is dropped, current and later waiters get gone', async () => {
    const mark = new AppliedWatermark(0);
    const waiting = mark.wait(1);
    mark.gone();
    expect(await waiting).toBe('gone');
    expect(await mark.wait(0)).toBe('gone');
  });

  test('an abort rejects the wait, also if it came first', async () => {
    const mark = new AppliedWatermark(0);
    const abort = new AbortController();
    const waiting = mark.wait(1, abort.signal);
    abort.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'Aborted' });
    await expect(mark.wait(1, abort.signal)).rejects.toMatchObject({ code: 'Aborted' });
    expect(await mark.wait(0, abort.signal)).toBe('reached');
    expect(mark.watching).toBe(0);
  });

  test('shutdown fails the waiters', async () => {
    const mark = new AppliedWatermark(2);
    const waiting = mark.wait(3);
    mark.shutdown(() => new FlotillaError('Shutdown', { message: '', details: {} }));
    await expect(waiting).rejects.toMatchObject({ code: 'Shutdown' });
    await expect(mark.wait(3)).rejects.toMatchObject({ code: 'Shutdown' });
    expect(await mark.wait(2)).toBe('reached');
  });
});
