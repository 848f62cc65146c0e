import { isFlotillaError } from '@flotilla/errors';
import type { LogEngine, RecoveredGroup } from '../log-engine.js';
import { differenceOf } from '../log/tee-log-engine.js';
import type { MemoryFiles } from '../memory/memory-files.js';
import { randomSurvival, type Survival } from '../memory/survival.js';
import { CRASH_MOMENTS, type FaultPlan, type Run, runScript } from './faults.js';
import type { LogWorkload } from './log-workload.js';
import { check, withOpen } from './suite.js';

/** Opens an engine over a disk, each time like a restarted process would. */
export type OpenLogEngine = (files: MemoryFiles) => Promise<LogEngine>;

/** The result of running a workload. */
export interface LogRun extends Run {
  /** Batches that were resolved: they must be found. */
  readonly acknowledged: number;
  /** Batches that were started: they may be found. */
  readonly issued: number;
}

/**
 * Runs a workload on a new disk until its end or the first error, with up to three batches in flight. Closes the engine
 * at the end, so that its background work is part of the run.
 */
export async function runWorkload(open: OpenLogEngine, workload: LogWorkload, plan?: FaultPlan): Promise<LogRun> {
  let acknowledged = 0;
  let issued = 0;
  const script = async (engine: LogEngine): Promise<void> => {
    await engine.recover();
    while (issued < workload.batches.length) {
      const flight: Promise<void>[] = [];
      const width = 1 + (issued % 3);
      for (const batch of workload.batches.slice(issued, issued + width)) {
        issued++;
        const position = issued;
        flight.push(
          engine.append(batch).then(() => {
            check(acknowledged === position - 1, `batch ${position} resolved after batch ${acknowledged}`);
            acknowledged = position;
          }),
        );
      }
      const outcomes = await Promise.allSettled(flight);
      const refused = outcomes.find((outcome) => outcome.status === 'rejected');
      if (refused !== undefined) throw refused.reason;
    }
  };
  const run = await runScript(plan, (files) => withOpen(open(files), script));
  return { ...run, acknowledged, issued };
}

/** All possible outcomes of a crash now if there are few; otherwise a random sample that includes the extremes. */
export function survivalsOf(files: MemoryFiles, limit: number, random: () => number): Survival[] {
  const choices = files.choices();
  let count = 1;
  for (const choice of choices) count = Math.min(limit + 1, count * choice.count);
  if (count <= limit) {
    return Array.from({ length: count }, (_, number) => {
      let rest = number;
      const outcomes = choices.map((choice) => {
        const outcome = rest % choice.count;
        rest = Math.floor(rest / choice.count);
        return outcome;
      });
      return inOrder(outcomes);
    });
  }
  const list: Survival[] = ['none', 'all'];
  while (list.length < limit) list.push(randomSurvival(random));
  return list;
}

/** Returns the outcomes in the order in which a crash asks for them, which is that of `choices`. */
function inOrder(outcomes: readonly number[]): Survival {
  let at = 0;
  return () => outcomes[at++ % Math.max(1, outcomes.length)] ?? 0;
}

/** Opens a log, recovers it and closes it. */
export function recovered(opening: Promise<LogEngine>): Promise<readonly RecoveredGroup[]> {
  return withOpen(opening, (engine) => engine.recover());
}

/**
 * Opens the log after a crash and compares it with the workload. All acknowledged batches must be there, in order and
 * complete, and nothing else. Returns the number of batches that were found.
 */
export async function verify(
  open: OpenLogEngine,
  files: MemoryFiles,
  workload: LogWorkload,
  run: Pick<LogRun, 'acknowledged' | 'issued'>,
): Promise<number> {
  return prefixOf(await recovered(open(files)), workload, run);
}

/** Like `verify`, and the same batches must be found after a power cut right after the recovery. */
export async function verifyDurable(
  open: OpenLogEngine,
  files: MemoryFiles,
  workload: LogWorkload,
  run: LogRun,
): Promise<number> {
  const batches = await verify(open, files, workload, run);
  const after = await verify(open, files.crash('none'), workload, run);
  check(after === batches, `${batches} batches were recovered, ${after} survived the power cut`);
  return batches;
}

/** Finds the prefix of the workload that produces these groups. */
export function prefixOf(
  groups: readonly RecoveredGroup[],
  workload: LogWorkload,
  { acknowledged, issued }: Pick<LogRun, 'acknowledged' | 'issued'>,
): number {
  for (let batches = issued; batches >= acknowledged; batches--) {
    const state = workload.states[batches];
    if (state !== undefined && differenceOf(groups, state) === undefined) return batches;
  }
  const difference = differenceOf(groups, workload.states[acknowledged] ?? []);
  throw new Error(
    `the recovered log is not a prefix of ${acknowledged} to ${issued} batches; it differs from the first of these in: ${difference}`,
  );
}

/**
 * Checks that the recovered log stays the same: with a crash at every call of a recovery, after a power cut right after
 * recovery, and with further appends.
 */
export async function verifyRecovery(
  open: OpenLogEngine,
  left: () => MemoryFiles,
  workload: LogWorkload,
  run: LogRun,
  random: () => number,
): Promise<void> {
  const files = left();
  const batches = await verifyDurable(open, files, workload, run);
  const calls = files.calls;
  const at = 1 + Math.floor(random() * calls);
  for (const when of CRASH_MOMENTS) {
    const cut = left();
    cut.onCall = (call) => (call.number === at ? { kind: 'crash', when } : undefined);
    await verify(open, cut, workload, run).catch((error: unknown) => {
      if (!isFlotillaError(error, 'StorageFailed')) throw error;
    });
    const resumed = await verify(open, cut.crash(randomSurvival(random)), workload, run);
    check(resumed === batches, `a crash ${when} call ${at} of a recovery changed ${batches} batches to ${resumed}`);
  }
  await continueWorkload(open, left(), workload, batches, workload.batches.length);
}

/** Appends batches `from` to `until` of the workload to the recovered log and checks it again. */
export async function continueWorkload(
  open: OpenLogEngine,
  files: MemoryFiles,
  workload: LogWorkload,
  from: number,
  until: number,
): Promise<void> {
  await withOpen(open(files), async (engine) => {
    await engine.recover();
    for (const batch of workload.batches.slice(from, until)) await engine.append(batch);
  });
  const held = Math.min(until, workload.batches.length);
  await verify(open, files.crash('none'), workload, { acknowledged: held, issued: held });
}
