import type { Steps } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { JobQueues } from './job-queues.js';

/** Each step takes 6 ms. `turns` has the steps that ran without a pause. */
function scene() {
  let now = 0;
  const waiting: (() => void)[] = [];
  const turns: string[][] = [[]];
  const jobs = new JobQueues({ now: () => now, nextTurn: (go: () => void) => void waiting.push(go) } as Runtime);
  function* job(...names: string[]): Steps {
    for (const name of names) {
      now += 6;
      turns.at(-1)!.push(name);
      yield;
    }
  }
  const finish = (): string[] => {
    for (const go of waiting) {
      turns.push([]);
      go();
    }
    return turns.map((steps) => steps.join(' ')).filter(Boolean);
  };
  return { jobs, job, finish };
}

test('a burst pauses after each slice, keeps the order within a queue, and lets other queues in', () => {
  const { jobs, job, finish } = scene();
  jobs.add('a', job('a1', 'a2', 'a3', 'a4'), String);
  jobs.add('a', job('a5'), String);
  jobs.add('b', job('b1'), String);
  expect(finish()).toEqual(['a1 a2', 'a3 b1', 'a4 a5']);
});

test('a job whose promise rejects fails, and the next one runs', async () => {
  const { jobs, job, finish } = scene();
  function* refused(): Steps {
    yield Promise.reject(new Error('refused'));
  }
  const failure = new Promise((fail) => jobs.add('a', refused(), fail));
  jobs.add('a', job('next'), String);
  expect(finish()).toEqual([]);
  expect([String(await failure), finish()]).toEqual(['Error: refused', ['next']]);
});
