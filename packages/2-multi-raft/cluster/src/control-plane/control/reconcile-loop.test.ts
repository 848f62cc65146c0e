import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, expect, test, vi } from 'vitest';
import { type Change, ReconcileLoop, type Step } from './reconcile-loop.js';

function setUp() {
  const world = new VirtualWorld({ seed: 1, eventsPerInstantMax: 1_000 });
  const runtime = world.createRuntime();
  const stopping = new AbortController();
  const loop = new ReconcileLoop(runtime);
  const startMs = runtime.now();
  const run = (...steps: Step[]) => loop.run(steps, stopping.signal);
  return { world, runtime, stopping, loop, run, startMs, elapsed: () => Math.round(runtime.now() - startMs) };
}

const dead = (node: number): Change => ({ kind: 'peer-dead', node });

describe('when steps run', () => {
  test('the wakes of one turn run every step once, in order, with all their changes', async () => {
    const { world, loop, run } = setUp();
    const seen: unknown[] = [];
    const step =
      (name: string): Step =>
      (pass) =>
        seen.push([name, pass.changes]);
    run(step('first'), step('second'));
    seen.length = 0;
    loop.wake(dead(2));
    loop.wake(dead(3));
    expect(seen).toEqual([]);
    await world.advance(1_000);
    expect(seen).toEqual(['first', 'second'].map((name) => [name, [dead(2), dead(3)]]));
  });

  test('the first pass gets the changes from before the start', async () => {
    const { world, loop, run } = setUp();
    const step = vi.fn<Step>();
    loop.wake(dead(2));
    await world.advance(10);
    run(step);
    expect(step.mock.calls.map(([pass]) => pass.changes)).toEqual([[dead(2)]]);
  });

  test('when the timer of one step is due, the other steps do not run', async () => {
    const { world, run, startMs, elapsed } = setUp();
    const runs: [number, number][] = [];
    const dueAfter =
      (ms: number): Step =>
      (pass) => {
        pass.isDue(startMs + ms);
        runs.push([ms, elapsed()]);
      };
    run(dueAfter(300), dueAfter(100));
    runs.length = 0;
    await world.advance(1_000);
    expect(runs).toEqual([
      [100, 100],
      [300, 300],
    ]);
  });

  test('an idle loop runs nothing and sets no timer', async () => {
    const { world, runtime, run } = setUp();
    const setTimer = vi.spyOn(runtime, 'setTimer');
    const step = vi.fn<Step>();
    run(step);
    await world.advance(600_000);
    expect(step).toHaveBeenCalledOnce();
    expect(setTimer).not.toHaveBeenCalled();
  });

  test('a time is forgotten if the next run does not ask for it again', async () => {
    const { world, loop, run } = setUp();
    const step = vi.fn<Step>().mockImplementationOnce((pass) => pass.runAt(pass.nowMs + 500));
    run(step);
    loop.wake();
    await world.advance(1_000);
    expect(step).toHaveBeenCalledTimes(2);
  });

  test('applied entries run only a step that watches their group', async () => {
    const { world, loop, run } = setUp();
    const watcher = vi.fn<Step>().mockImplementationOnce((pass) => pass.runOnApply(7));
    const other = vi.fn<Step>();
    run(watcher, other);
    for (const group of [6, 7, 7]) {
      loop.applied(group);
      await world.advance(10);
    }
    expect([watcher.mock.calls.length, other.mock.calls.length]).toEqual([2, 1]);
  });

  test('no step runs after a stop, not even the rest of the current pass', async () => {
    const { world, loop, run, stopping } = setUp();
    const last = vi.fn<Step>((pass) => pass.runAt(pass.nowMs + 100));
    run((pass) => pass.changes.length > 0 && stopping.abort(), last);
    loop.wake(dead(2));
    await world.advance(1_000);
    loop.wake();
    await world.advance(1_000);
    expect(last).toHaveBeenCalledOnce();
  });
});

describe('tasks', () => {
  test('a task that never ends is not started twice, and delays no other task or step', async () => {
    const { world, loop, run } = setUp();
    const stuck = vi.fn<() => Promise<void>>(() => new Promise(() => undefined));
    const quick = vi.fn<() => Promise<void>>(async () => undefined);
    run(
      (pass) => {
        pass.attempt('stuck', 100, stuck);
        pass.attempt('quick', 100, quick);
      },
      (pass) => pass.attempt('stuck', 100, quick),
    );
    await world.advance(1_000);
    loop.wake();
    await world.advance(1_000);
    expect([stuck.mock.calls.length, quick.mock.calls.length]).toEqual([1, 4]);
  });

  test('a step runs again when its task ends, even with a failure', async () => {
    const { world, runtime, run, elapsed } = setUp();
    const runs: number[] = [];
    run((pass) => {
      if (runs.push(elapsed()) === 1) pass.start('a', () => delay(runtime, 70).then(() => Promise.reject(new Error())));
    });
    await world.advance(1_000);
    expect(runs).toEqual([0, 70]);
  });

  test('a failed attempt is retried after its delay, or at once after a wake', async () => {
    const { world, loop, run, elapsed } = setUp();
    const attempts: number[] = [];
    run((pass) =>
      pass.attempt('a', 300, async () => {
        attempts.push(elapsed());
        throw new Error('no leader');
      }),
    );
    await world.advance(400);
    loop.wake();
    await world.advance(400);
    expect(attempts).toEqual([0, 300, 400, 700]);
  });

  test('successful attempts are repeated once for a wake that came meanwhile, and do not restart each other', async () => {
    const { world, runtime, loop, run, elapsed } = setUp();
    const attempts: number[] = [];
    run((pass) => {
      for (const ms of [30, 50]) {
        pass.attempt(String(ms), 300, () => {
          attempts.push(elapsed());
          return delay(runtime, ms);
        });
      }
    });
    loop.wake();
    await world.advance(10_000);
    expect(attempts).toEqual([0, 0, 30, 50]);
  });
});
