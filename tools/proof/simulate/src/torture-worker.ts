import { type PlanOverrides, simulate, type SimulationResult } from '@flotilla/simulator';
import { Command } from 'commander';
import { type SubjectName, subjectOf } from './arguments.js';
import { onUnhandledRejection, startWatchdog } from './process-guards.js';

/** One run for a worker. */
export interface TortureTask {
  readonly seed: number;
  readonly subject: SubjectName | undefined;
  readonly overrides: PlanOverrides;
  /** Maximum number of runs to find a shorter story. */
  readonly minimiseRuns: number;
}

/** The answer of a worker. */
export interface TortureAnswer {
  readonly run: SimulationResult;
  /** CPU time of the run, in ms. */
  readonly cpuMs: number;
}

const US_PER_MS = 1_000;
/** A seed takes seconds. One that uses this much processor time is in an endless loop (ms). */
const RUN_CPU_MS_MAX = 1_200_000;

/** `worker`: runs seeds for the parent process, one at a time. It is internal. */
export function workerCommand(): Command {
  return new Command('worker').action(async () => {
    const resetWatchdog = startWatchdog(RUN_CPU_MS_MAX);
    await new Promise<void>((resolve) => {
      process.on('disconnect', resolve);
      process.on('message', (task: TortureTask) => {
        resetWatchdog();
        void runTask(task);
      });
    });
  });
}

async function runTask({ seed, subject, overrides, minimiseRuns }: TortureTask): Promise<void> {
  const before = process.cpuUsage();
  // A run that waits for nothing uses no processor time. Without the channel, it ends the process instead of hanging.
  process.channel?.unref();
  await simulate({
    ...overrides,
    subject: await subjectOf(subject),
    minimiseRuns,
    seeds: { from: seed, to: seed },
    onUnhandled: onUnhandledRejection,
    onRun: (run) => {
      const { user, system } = process.cpuUsage(before);
      process.send?.({ run, cpuMs: (user + system) / US_PER_MS } satisfies TortureAnswer);
    },
  });
  process.channel?.ref();
}
