// `node:sqlite` does not tell which pages a query has read, so each followed query of a tenant runs again after any
// change of its file. Those runs wait in the same queue as its commands. They therefore go there a few at a time, and
// each batch is followed by a pause.
import { utf8Encode } from '@flotilla/bytes/internal';
import type { QueryRequest } from '@flotilla/kv/internal/endpoint';
import {
  digestOf,
  type InstanceAddress,
  leads,
  LongPolls,
  pauseAfter,
  type Poll,
  type Round,
} from '@flotilla/machine/internal';
import { isReturned } from '@flotilla/machine-format/internal';
import type { Batch } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { headOfTenant } from '../format/tenant-record.js';
import type { TenantMember } from '../tenant-member.js';
import type { QueryNotes } from './jobs.js';

/**
 * The runs of one batch. The queue of a tenant that is slow takes 32 requests, and other callers need some of those.
 */
const BATCH_RUNS_MAX = 16;
/** A batch that has taken longer is halved, and a quicker one is doubled (ms). */
const BATCH_MS = 5;
/** What a run costs beside its SQL: the queue, the thread, and the digest of its result (ms). */
const RUN_MS = 0.05;

/** Runs the query of a request once. Rejects with the error for that request. */
export type RunQuery = (request: QueryRequest, batch: Batch) => Promise<readonly [outcome: Uint8Array, QueryNotes?]>;

/** Polls with the same query and arguments. If that has read its caller, they have the same caller too. */
interface Alike {
  readonly polls: readonly Poll[];
}

/** Runs the followed queries of one member's tenants. */
export class FollowedTenants {
  readonly polls: LongPolls;
  readonly #member: TenantMember;
  readonly #runQuery: RunQuery;

  constructor(member: TenantMember, runQuery: RunQuery) {
    this.#member = member;
    this.#runQuery = runQuery;
    this.polls = new LongPolls(member.runtime, {
      leads: (group) => leads(member.node, group),
      stateOf: (request, { stored }) => String(request.store().latest(stored)?.mod ?? 0),
      runRound: (_address, begin, skip) => void this.#run(begin()).catch(skip),
    });
  }

  /** A first poll waits for a round too, so that a crowd of new followers shares its runs. */
  add(request: QueryRequest, address: InstanceAddress, batch: Batch): void {
    this.polls.admit(batch);
    this.polls.add(request, address, batch);
  }

  changing(key: string): void {
    if (this.polls.isInUse) this.polls.changing(utf8Encode(headOfTenant(key)));
  }

  /** Rejects only when the member stops. */
  async #run(round: Round): Promise<void> {
    const { runtime, signal } = this.#member;
    const due = round.polls.filter((poll) => round.needsRun(poll));
    // A round may take long. So every other batch is for followers that have no result yet.
    const { firsts = [], later = [] } = Object.groupBy(alikeAmong(due), ({ polls }) =>
      polls.some(({ digest }) => digest === '') ? 'firsts' : 'later',
    );
    let [size, costMs] = [1, 0];
    for (let waiting = later; firsts.length + later.length > 0;) {
      if (costMs >= 1) {
        await delay(runtime, pauseAfter(costMs), signal);
        costMs = 0;
      }
      if (later.length > 0) firsts.push(...alikeAmong(round.takeNewcomers()));
      waiting = later.length === 0 || (waiting === later && firsts.length > 0) ? firsts : later;
      const costs = await Promise.all(waiting.splice(0, size).map((alike) => this.#runFor(round, alike, waiting)));
      const batchMs = costs.reduce((sum, ms) => sum + ms, 0);
      size = batchMs > BATCH_MS ? Math.ceil(size / 2) : Math.min(BATCH_RUNS_MAX, 2 * size);
      costMs += batchMs;
    }
    round.end(costMs);
  }

  /**
   * Resolves to its cost in ms.
   *
   * @param waiting Gets the polls that need another run
   */
  async #runFor(round: Round, alike: Alike, waiting: Alike[]): Promise<number> {
    const polls = alike.polls.filter((poll) => round.needsRun(poll));
    const [first] = polls;
    if (first === undefined) return 0;
    try {
      const stamp = this.polls.stampOf(first.request, round.address);
      const [reply, { hasReadCaller = true, ms = 0 } = {}] = await this.#runQuery(first.request, first.batch);
      // A token's holder is told less about a failure than other callers.
      const run = {
        stamp,
        reply,
        digest: digestOf(reply),
        isForAll: !hasReadCaller && isReturned(reply),
        deltas: new Map(),
      };
      const byCaller = Map.groupBy(polls, ({ batch }) => (run.isForAll ? first.batch : batch).caller);
      const [served = [], ...others] = byCaller.values();
      for (const each of others) waiting.push({ polls: each });
      return served.reduce((sum, poll) => sum + round.settle(poll, run), ms + RUN_MS);
    } catch (error) {
      // The error may be that of this request alone, as when its follower has left.
      round.fail(first, error);
      waiting.push({ polls });
      return RUN_MS;
    }
  }
}

function alikeAmong(all: readonly Poll[]): Alike[] {
  return [...Map.groupBy(all, ({ question }) => question).values()].map((polls) => ({ polls }));
}
