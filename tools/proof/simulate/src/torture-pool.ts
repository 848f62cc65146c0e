import { type ChildProcess, fork } from 'node:child_process';
import { FAULTS, drawPlan, type PlanOverrides, type SimulationResult } from '@flotilla/simulator';
import type { TortureAnswer, TortureTask } from './torture-worker.js';

/** Options for `runPool`. */
export interface TorturePoolOptions {
  readonly workers: number;
  readonly subject: TortureTask['subject'];
  readonly overrides: PlanOverrides;
  /** Maximum number of runs to find a shorter story for each violation. */
  readonly minimiseRuns: number;
  /** Returns the seed of the next run, or `undefined` if there is none. */
  readonly nextSeed: () => number | undefined;
  /** Called after each run, with its CPU time in ms. */
  readonly onRun: (run: SimulationResult, cpuMs: number) => void;
}

/** Runs seeds in parallel processes, so that a process that dies or hangs does not affect the others. */
export async function runPool(options: TorturePoolOptions): Promise<void> {
  await Promise.all(Array.from({ length: options.workers }, () => feedWorker(options)));
}

async function feedWorker({ nextSeed, onRun, subject, overrides, minimiseRuns }: TorturePoolOptions): Promise<void> {
  let child: ChildProcess | undefined;
  for (let seed = nextSeed(); seed !== undefined; seed = nextSeed()) {
    child ??= fork(process.argv[1] ?? '', ['worker'], { serialization: 'advanced' });
    const outcome = await askWorker(child, { seed, subject, overrides, minimiseRuns });
    if (typeof outcome !== 'string') onRun(outcome.run, outcome.cpuMs);
    else {
      child = undefined;
      onRun(lostRun(seed, overrides, outcome), 0);
    }
  }
  if (child?.connected === true) child.disconnect();
}

/** The result of the run, or the reason why the process did not return one. */
function askWorker(child: ChildProcess, task: TortureTask): Promise<TortureAnswer | string> {
  return new Promise((resolve) => {
    const end = (outcome: TortureAnswer | string): void => {
      child.off('message', end);
      child.off('exit', onExit);
      resolve(outcome);
    };
    const onExit = (code: number | null, signal: string | null): void =>
      end(`the process of the run ended with ${signal ?? `exit code ${code}`}`);
    child.on('message', end);
    child.on('exit', onExit);
    child.send(task);
  });
}

/** The result of a run that did not end. */
function lostRun(seed: number, overrides: PlanOverrides, message: string): SimulationResult {
  return {
    plan: drawPlan(seed, FAULTS, overrides),
    violation: { invariant: 'stuck', message, atMs: 0 },
    hash: '',
    observations: 0,
    virtualMs: 0,
    operations: 0,
    undecided: 0,
    counts: new Map(),
    story: [],
  };
}
