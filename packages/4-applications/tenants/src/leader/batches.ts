// How the jobs that wait for one tenant are done together.
import { toHex } from '@flotilla/bytes/internal';
import { okResult } from '@flotilla/cluster/internal';
import {
  exceedsWriteBudget,
  type FlotillaError,
  isFlotillaError,
  overloaded,
  reasonOf,
  toFlotillaError,
  withOutcome,
} from '@flotilla/errors/internal';
import { encodeReply, failureOutcome, returned } from '@flotilla/machine-format/internal';
import { encodeAnswer } from '@flotilla/protocol/internal';
import type { SessionCommand } from '@flotilla/wire';
import type { MigrationList } from '@flotilla/machine/internal';
import type { Replicas } from '../replica/replicas.js';
import { type CallsOfCaller, notesOf, type ReadJob, type TenantAddress, type WriteJob } from './jobs.js';
import { changedMeanwhile, instanceOf, isUnchanged, type PreparedTenant } from './prepared-tenant.js';
import { isRefusal } from './refusals.js';
import type { MigrationChoice } from './runner.js';
import type { Ran } from './ran.js';
import type { TenantOperations } from './tenant-operations.js';
import { type Commands, runBothPasses } from './two-passes.js';

type Unended = () => readonly WriteJob[];

/** Answers some of the queries, and resolves to the others. Rejects with the error for all. */
export async function runQueries(
  operations: TenantOperations,
  address: TenantAddress,
  jobs: readonly ReadJob[],
): Promise<readonly ReadJob[]> {
  let tenant = await operations.prepare(address, false, givenFor(jobs));
  if (tenant.record !== undefined && jobs.every(({ needsNoSchema }) => needsNoSchema))
    tenant = { ...tenant, wanted: { schema: tenant.record.schema, migrations: [] } };
  const queries = jobs.filter(({ calls }) => calls.length > 0);
  let run: Omit<Ran, 'log' | typeof Symbol.dispose> = { outcomes: [] };
  try {
    if (operations.isOutdated(tenant)) await operations.migrate(tenant, { kind: 'queries', requests: queries });
    else if (queries.length > 0) {
      using ran = await operations.query(tenant, queries);
      if (!isUnchanged(tenant)) throw changedMeanwhile();
      run = ran;
    }
  } catch (error) {
    const refusal = refusalOf(error);
    for (const job of jobs) {
      // A refusal would end a followed query. After Overloaded, its follower asks again until there is space.
      if (job.isFollowed === true && lacksSpace(error)) job.fail(overloaded('disk', 0, { message: reasonOf(error) }));
      else job.answer(refusal);
    }
    return [];
  }
  for (const [at, [outcome]] of run.outcomes.entries()) queries[at]?.answer(outcome, notesOf(run, at));
  for (const job of jobs) if (job.calls.length === 0) job.answer(undefined);
  return queries.slice(run.outcomes.length);
}

/**
 * Answers some of the writes, and resolves to the others. Rejects with the error for all.
 *
 * @param jobs Calls, or one job of another kind
 * @param unended All jobs of the tenant that have not ended
 */
export async function runWrites(
  operations: TenantOperations,
  replicas: Replicas,
  address: TenantAddress,
  jobs: readonly WriteJob[],
  unended: Unended,
): Promise<readonly WriteJob[]> {
  const tenant = await operations.prepare(address, true, givenFor(jobs));
  const { fresh, repeats } = answerKnown(replicas, address.group, jobs);
  if (fresh.length === 0) return repeats;
  const log = async (ran: Ran): Promise<readonly WriteJob[]> => {
    const results = ran.outcomes.map(resultOf);
    const requests = results.flatMap((command, at): SessionCommand[] => {
      const session = fresh[at]?.request.session;
      return session === undefined ? [] : [{ ...session, command }];
    });
    if (!(await ran.log({ requests }))) return [...fresh, ...repeats];
    for (const [at, result] of results.entries()) fresh[at]?.request.answer(okResult(result));
    return [...fresh.slice(results.length), ...repeats];
  };
  try {
    if (fresh[0]?.task.kind === 'calls' && operations.isOutdated(tenant)) {
      await operations.migrate(tenant, { kind: 'commands', requests: [fresh[0].task] });
      return [...fresh, ...repeats];
    }
    return await runAndLog(operations, tenant, fresh, { log, unended });
  } catch (error) {
    if (exceedsWriteBudget(error)) {
      fresh[0]?.request.fail(error);
      return [...fresh.slice(1), ...repeats];
    }
    // A refusal is logged too, or a late repeat could succeed. Each of the other calls then gets its own attempt.
    return await log(operations.withoutChange(tenant, 'confirm', [[refusalOf(error)]]));
  }
}

/** If the change of several calls has no space, the first one runs again alone. It may be a delete. */
async function runAndLog<T>(
  operations: TenantOperations,
  tenant: PreparedTenant,
  jobs: readonly WriteJob[],
  { log, unended }: { readonly log: (ran: Ran) => Promise<T>; readonly unended: Unended },
): Promise<T> {
  let callsRun = 0;
  try {
    using ran = await runTasks(operations, tenant, jobs, unended);
    callsRun = ran.outcomes.reduce((sum, { length }) => sum + length, 0);
    return await log(ran);
  } catch (error) {
    if (callsRun < 2 || !lacksSpace(error)) throw error;
  }
  using alone = await runCalls(operations, tenant, { jobs, unended, callsMax: 1 });
  return await log(alone);
}

export function lacksSpace(error: unknown): error is FlotillaError<'QuotaExceeded'> {
  return isFlotillaError(error, 'QuotaExceeded') && error.outcome !== 'unknown';
}

async function runTasks(
  operations: TenantOperations,
  tenant: PreparedTenant,
  jobs: readonly WriteJob[],
  unended: Unended,
): Promise<Ran> {
  const { task } = jobs[0] as WriteJob;
  if (task.kind === 'calls') return await runCalls(operations, tenant, { jobs, unended, callsMax: Infinity });
  if (task.kind === 'work') {
    const { result, work } = operations.work.retryOrDrop(instanceOf(tenant), task.call);
    return withWork(operations.withoutChange(tenant, 'confirm', [[returned(result)]]), work);
  }
  if (task.kind === 'replace') {
    const { path, baseline, savedWork } = task;
    const ran = { ...(await operations.load(tenant, { path, baseline })), outcomes: [[returned(true)]] };
    return savedWork === undefined ? ran : await withSavedWork(operations, tenant, ran, savedWork);
  }
  const exists = tenant.record !== undefined;
  if (task.kind === 'vacuum' && exists) return { ...(await operations.vacuum(tenant)), outcomes: [[returned(true)]] };
  return withWork(
    operations.withoutChange(tenant, 'remove', [[returned(exists)]]),
    operations.work.removalOf(instanceOf(tenant)),
  );
}

async function runCalls(
  operations: TenantOperations,
  tenant: PreparedTenant,
  given: Pick<Commands<unknown>, 'jobs' | 'unended' | 'callsMax'>,
): Promise<Ran> {
  const requests = given.jobs.map(({ task }) => task as CallsOfCaller);
  const ran = await runBothPasses(operations, tenant, {
    ...given,
    alwaysReplays: requests.some(({ attempt }) => attempt !== undefined),
    replay: (batch) => operations.work.replayCalls(instanceOf(tenant), batch, requests),
  });
  return ran.replayed === undefined ? ran : withWork({ ...ran, outcomes: ran.replayed.result }, ran.replayed.work);
}

/** Logs the timers that do not fit into the entry of a restored file, and adds the others to it. */
async function withSavedWork(
  operations: TenantOperations,
  tenant: PreparedTenant,
  ran: Ran,
  saved: Uint8Array,
): Promise<Ran> {
  try {
    await operations.work.checkClock(tenant.group);
    const { staged, work, outcome } = operations.work.restore(instanceOf(tenant), saved);
    for (const part of staged)
      if (!(await operations.withoutChange(tenant, 'confirm', []).log({ work: part }))) throw changedMeanwhile();
    return withWork({ ...ran, outcomes: [[returned(outcome)]] }, work);
  } catch (error) {
    ran[Symbol.dispose]();
    throw withOutcome(toFlotillaError(error), 'definite');
  }
}

function withWork(ran: Ran, work: Uint8Array | undefined): Ran {
  return { ...ran, log: (payload) => ran.log({ ...payload, work }) };
}

/** The most migrations that any of the jobs needs. */
export function givenFor(jobs: readonly Pick<MigrationChoice, 'given'>[]): MigrationList | undefined {
  const countOf = (list: MigrationList | undefined): number => list?.migrations.length ?? -1;
  return jobs.reduce<MigrationList | undefined>(
    (most, { given }) => (countOf(given) > countOf(most) ? given : most),
    undefined,
  );
}

/** Answers the requests whose sessions have a result. A repeat of one that is still to run waits for the next batch. */
function answerKnown(
  replicas: Replicas,
  group: number,
  jobs: readonly WriteJob[],
): { readonly fresh: WriteJob[]; readonly repeats: WriteJob[] } {
  const sorted = { fresh: [] as WriteJob[], repeats: [] as WriteJob[] };
  const seen = new Set<string>();
  for (const job of jobs) {
    const { session, answer } = job.request;
    const known = session && replicas.knownResult(group, session);
    const name =
      session === undefined || jobs.length === 1 ? undefined : `${toHex(session.clientId)} ${session.sequence}`;
    if (known !== undefined) answer(known);
    else if (name !== undefined && seen.has(name)) sorted.repeats.push(job);
    else sorted.fresh.push(job);
    if (name !== undefined) seen.add(name);
  }
  return sorted;
}

/** What the store would answer to a call with these outcomes. */
export function resultOf(outcomes: readonly Uint8Array[]): Uint8Array {
  return encodeAnswer({ revision: 0, answer: { kind: 'call', result: encodeReply({ kind: 'outcomes', outcomes }) } });
}

/** @throws the error, unless it is the outcome of a call */
export function refusalOf(error: unknown): Uint8Array {
  if (!isRefusal(error)) throw error;
  return failureOutcome(error);
}
