// A command's rows and its actions must take effect together. Its SQL runs first, and only records the actions. The
// leader then replays those, and may refuse one, as for a full quota. The rows of that command are in one change with
// all others of its batch. So the change counts only if the replay accepts each command that has returned.
import type { WriteBudget } from '@flotilla/cluster/internal';
import { invariant } from '@flotilla/errors';
import type { RanBatch, RanCall, Replayed } from '@flotilla/machine/internal';
import { databaseOf, storedKeyOfTenant } from '../format/tenant-record.js';
import { callsWithinBudget, spendOnCalls } from './copy-budget.js';
import type { CallsOfCaller, WriteJob } from './jobs.js';
import { instanceOf, type PreparedTenant } from './prepared-tenant.js';
import type { Ran } from './ran.js';
import type { TenantOperations } from './tenant-operations.js';

/** Commands for one tenant, and their second pass. */
export interface Commands<T> {
  /** All have calls. */
  readonly jobs: readonly WriteJob[];
  /** All jobs of the tenant that have not ended. */
  readonly unended: () => readonly WriteJob[];
  /** Whether they need the second pass even if they have no actions. */
  readonly alwaysReplays: boolean;
  readonly callsMax: number;
  replay(batch: RanBatch): Replayed<T>;
}

/** A batch whose entry is ready. `replayed` is undefined if it has needed no second pass. */
export interface Passed<T> extends Ran {
  readonly replayed?: Replayed<T>;
}

/**
 * Runs the first of the commands, at least one. Rejects as `TenantOperations.command` does, and with Overloaded if the
 * first command exceeds the budget of a group that is being copied.
 */
export function runBothPasses<T>(
  operations: TenantOperations,
  tenant: PreparedTenant,
  commands: Commands<T>,
): Promise<Passed<T>> {
  const budget = operations.writeBudgetOf(tenant.group);
  const run = (callsMax: number): Promise<Passed<T>> => runPasses(operations, tenant, { ...commands, callsMax });
  return budget === undefined ? runPasses(operations, tenant, commands) : runWithin(budget, tenant.key, commands, run);
}

async function runWithin<T>(
  budget: WriteBudget,
  key: string,
  commands: Commands<T>,
  run: (callsMax: number) => Promise<Passed<T>>,
): Promise<Passed<T>> {
  const calls = commands.jobs.flatMap(({ task }) => (task as CallsOfCaller).calls).slice(0, commands.callsMax);
  for (let callsMax = callsWithinBudget(budget, key, calls); ; callsMax = 1) {
    const ran = await run(callsMax);
    const outcomes = ran.outcomes.flat();
    const otherBytes = outcomes.reduce((sum, { length }) => sum + length, ran.replayed?.work?.length ?? 0);
    let fits = false;
    try {
      fits = spendOnCalls(budget, key, calls.slice(0, outcomes.length), (ran.changedBytes ?? 0) + otherBytes);
      if (fits) return ran;
    } finally {
      if (!fits) ran[Symbol.dispose]();
    }
  }
}

async function runPasses<T>(
  operations: TenantOperations,
  tenant: PreparedTenant,
  commands: Commands<T>,
): Promise<Passed<T>> {
  const [{ work }, { group, key, replica }] = [operations, tenant];
  const checking = work.checkClock(group);
  if (checking !== undefined) await checking;
  let facts = work.factsOf(replica.directory.store, storedKeyOfTenant(key), databaseOf(key));
  for (let { callsMax } = commands; ;) {
    const jobs = withFirstCalls(commands.jobs, callsMax);
    const ran = await operations.command(tenant, jobs, commands.unended, facts);
    if (ran.recorded === undefined && !commands.alwaysReplays) return ran;
    let kept: Passed<T> | undefined;
    try {
      const corrected = ran.recorded && work.correctedFacts(instanceOf(tenant), facts, ran.recorded.guesses);
      if (corrected !== undefined) {
        facts = corrected;
        continue;
      }
      const batch = {
        nowMs: facts.nowMs,
        calls: callsOf(jobs, ran),
        cancelledAfterRun: ran.recorded?.cancelledAfterRun,
      };
      const replayed = commands.replay(batch);
      const { firstRefused, removesTenant } = replayed;
      if (firstRefused === undefined && !removesTenant) return (kept = { ...ran, replayed });
      if (firstRefused === undefined) return { ...operations.withoutChange(tenant, 'remove', ran.outcomes), replayed };
      if (firstRefused > 0) {
        callsMax = firstRefused;
        continue;
      }
      const alone = commands.replay({ ...batch, calls: batch.calls.slice(0, 1) });
      invariant(alone.firstRefused === 0, 'the first call of a batch does not depend on the later ones');
      ran.countRefusal?.();
      return { ...operations.withoutChange(tenant, 'confirm', []), replayed: alone };
    } finally {
      // A run that is dropped has written nothing to its tenant.
      if (kept === undefined) ran[Symbol.dispose]();
    }
  }
}

function withFirstCalls(jobs: readonly WriteJob[], count: number): readonly WriteJob[] {
  if (count === Infinity) return jobs;
  let left = count;
  return jobs.flatMap((job) => {
    const task = job.task as CallsOfCaller;
    const calls = task.calls.slice(0, Math.max(0, left));
    left -= task.calls.length;
    if (calls.length === task.calls.length) return [job];
    return calls.length === 0 ? [] : [{ ...job, task: { ...task, kind: 'calls', calls } }];
  });
}

/** Gives each call that has run its outcome and its actions. */
function callsOf(jobs: readonly WriteJob[], { outcomes, recorded }: Ran): RanCall[] {
  const calls = jobs.flatMap(({ task }) => (task as CallsOfCaller).calls);
  const actions = Map.groupBy(recorded?.actions ?? [], ({ call }) => call);
  return outcomes.flat().map((outcome, at) => {
    const call = calls[at] as RanCall['call'];
    // The replay knows a call by its arguments, and equal ones may be shared.
    return { call: { ...call, args: call.args.subarray() }, outcome, actions: actions.get(at) ?? [] };
  });
}
