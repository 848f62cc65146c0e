import { describe, expect, test } from 'vitest';
import type { LogEngine } from '../log-engine.js';
import { MemoryLogEngine } from './memory-log-engine.js';
import { OpenLogs } from './open-logs.js';

/** A memory log that counts how often it was closed. */
class CountedLog extends MemoryLogEngine {
  closings = 0;

  override async close(): Promise<void> {
    this.closings++;
    await super.close();
  }
}

describe('the logs of a node', () => {
  test.each([-1, 0.5, Number.NaN, 2 ** 53])('the invalid worker number %d is refused', async (worker) => {
    let opened = 0;
    const logs = new OpenLogs(async () => {
      opened++;
      return new MemoryLogEngine();
    });
    await expect(logs.open(worker)).rejects.toMatchObject({ code: 'InvalidArgument', outcome: 'definite' });
    expect(opened).toBe(0);
  });

  test('a log cannot be opened twice, even concurrently', async () => {
    const first = Promise.withResolvers<LogEngine>();
    const logs = new OpenLogs((worker) => (worker === 0 ? first.promise : Promise.resolve(new MemoryLogEngine())));
    const opening = logs.open(0);
    await expect(logs.open(0)).rejects.toMatchObject({ code: 'InvalidArgument' });
    await logs.open(1);
    first.resolve(new MemoryLogEngine());
    await opening;
    await expect(logs.open(0)).rejects.toMatchObject({ code: 'InvalidArgument' });
  });

  test('opening a log can be retried after a failure', async () => {
    let tries = 0;
    const logs = new OpenLogs(async () => {
      if (tries++ === 0) throw new Error('no such disk');
      return new MemoryLogEngine();
    });
    await expect(logs.open(3)).rejects.toThrow('no such disk');
    await expect(logs.open(3)).resolves.toBeInstanceOf(MemoryLogEngine);
  });

  test('close closes each log once, and refuses to open more', async () => {
    const made: CountedLog[] = [];
    const logs = new OpenLogs(async () => {
      const log = new CountedLog();
      made.push(log);
      return log;
    });
    await logs.open(0);
    await logs.open(1);
    await Promise.all([logs.close(), logs.close()]);
    expect(made.map((log) => log.closings)).toEqual([1, 1]);
    await expect(logs.open(2)).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect(made).toHaveLength(2);
  });

  test('close waits for a log that is being opened, closes it, and rejects its caller', async () => {
    const log = new CountedLog();
    const opening = Promise.withResolvers<LogEngine>();
    const logs = new OpenLogs(() => opening.promise);
    const wanted = expect(logs.open(0)).rejects.toMatchObject({ code: 'InvalidArgument' });
    const closing = logs.close();
    opening.resolve(log);
    await closing;
    await wanted;
    expect(log.closings).toBe(1);
  });

  test('a log that fails to close does not keep the others open', async () => {
    const sound = new CountedLog();
    const logs = new OpenLogs(async (worker) => {
      if (worker === 1) return sound;
      const log = new MemoryLogEngine();
      log.close = () => Promise.reject(new Error('the disk is gone'));
      return log;
    });
    await logs.open(0);
    await logs.open(1);
    await expect(logs.close()).rejects.toThrow('the disk is gone');
    expect(sound.closings).toBe(1);
  });
});
