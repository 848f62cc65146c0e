import { checkSize, notReady } from '@flotilla/errors/internal';
import type { QueryRequest } from '@flotilla/kv/internal/endpoint';
import { type Batch, type Call, IMPORTED_SUFFIX, toOneByteString } from '@flotilla/protocol/internal';
import { importStampOf } from '@flotilla/kv/internal';
import { LONG_POLL_MS, type Steps } from '@flotilla/machine-format/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import { BoundedCache } from '@flotilla/runtime/internal';
import { type InstanceAddress, storedKeyOf } from '../instance/instance-address.js';
import type { Leadership } from '../leader/leadership.js';
import { digestOf, FollowedResults, type Run } from './followed-results.js';
import type { MemberCode } from './member-code.js';
import { isStillFound, type Queries } from './queries.js';

/** The leader keeps them for as long as the query is followed. */
const ARGUMENT_BYTES_MAX = 16 * 1_024;
/** The pause after a round is this many times its cost, so that followers leave most of the time to commands. */
const PAUSE_FACTOR = 5;
const PAUSE_MS = { min: 10, max: LONG_POLL_MS / 3 };
/** What an answer costs after its round, in ms: to send it, and to take the next poll. */
const ANSWER_MS = 0.05;
const SENT_BYTES_PER_MS = 200_000;
/** The results that a round keeps for further followers. */
const SHARED_BYTES_MAX = 16 * 1_048_576;

interface FollowedParts {
  readonly runtime: Runtime;
  readonly leadership: Leadership;
  readonly members: MemberCode;
  readonly queries: Queries;
}

/** A long poll. Its follower keeps `stamp` and `digest` between two polls, as `seen`. */
interface Poll {
  readonly request: QueryRequest;
  readonly batch: Batch;
  /** Stands for the query and its arguments. */
  readonly question: string;
  readonly endsAt: number;
  /** Of the result that the follower has. */
  readonly digest: string;
  /** Of the last state that is known to give that result. */
  stamp: string;
}

interface Followed {
  readonly address: InstanceAddress;
  readonly polls: Set<Poll>;
  /** From the start of a round to the end of the pause after it. */
  isBusy: boolean;
  isDue: boolean;
  pause: Timer | undefined;
}

/**
 * Keeps the long polls of those who follow a query, until its result differs. The queries of an instance run again in
 * rounds, each of which covers all changes since the last one.
 */
export class FollowedQueries {
  readonly #parts: FollowedParts;
  /** By the stored key of the instance. */
  readonly #instances = new Map<string, Followed>();
  readonly #results = new FollowedResults();
  /** No stamp of another process is taken for one of this, whose code or data may differ. */
  #process: string | undefined;
  /** When the last poll came. */
  #askedAt = 0;

  constructor(parts: FollowedParts) {
    this.#parts = parts;
  }

  /** @throws {FlotillaError} LimitExceeded */
  answer(request: QueryRequest, address: InstanceAddress, batch: Batch): void {
    const { name, args } = batch.calls[0] as Call;
    checkSize('the arguments of a followed query', args.length, ARGUMENT_BYTES_MAX);
    this.#askedAt = this.#parts.runtime.now();
    // A poll for an instance outside the search would tell its token when that changes.
    if (batch.seen === undefined || (batch.within !== undefined && !isStillFound(request.store(), address, batch)))
      return this.#parts.queries.enqueue(address, this.#answerNow(request, address, batch), request.fail);
    const [stamp = '', digest = ''] = batch.seen.split(' ', 2);
    const isCurrent = stamp === this.#stampOf(request, address);
    const followed = this.#instances.get(address.stored) ?? this.#open(address);
    const search = [batch.within?.key, batch.within?.end].map((key) => key && `${key.length} ${toOneByteString(key)}`);
    const question = `${batch.version} ${search.join()} ${name.length} ${name}${toOneByteString(args)}`;
    followed.polls.add({ request, batch, question, stamp, digest, endsAt: this.#parts.runtime.now() + LONG_POLL_MS });
    request.defer();
    if (!isCurrent) this.#startRound(followed);
  }

  /** An entry for the instance with this head is being applied. */
  changing(headKey: Uint8Array): void {
    const followed = this.#instances.size === 0 ? undefined : this.#instances.get(storedKeyOf(headKey));
    if (followed !== undefined) this.#startRound(followed);
  }

  /** Call it several times a second. It notices all else: snapshots, splits, new code, and followers that have left. */
  tick(): void {
    const { runtime, leadership } = this.#parts;
    const now = runtime.now();
    if (now > this.#askedAt + 2 * LONG_POLL_MS) this.#results.clear();
    const leads = new Map<number, boolean>();
    for (const [key, followed] of this.#instances) {
      for (const poll of followed.polls) {
        const { group } = poll.request;
        try {
          if (!leads.has(group)) leads.set(group, leadership.leads(group));
          if (leads.get(group) === false) throw notReady(`this member no longer leads group ${group}`);
          if (this.#needsRun(poll, followed.address, now)) this.#startRound(followed);
        } catch (error) {
          if (followed.polls.delete(poll)) poll.request.fail(error);
        }
      }
      if (followed.polls.size === 0 && !followed.isBusy) this.#instances.delete(key);
    }
  }

  stop(): void {
    for (const { polls, pause } of this.#instances.values()) {
      pause?.cancel();
      polls.clear();
    }
    this.#instances.clear();
  }

  /** Whether any query is followed on this node. */
  get isInUse(): boolean {
    return this.#instances.size > 0;
  }

  #open(address: InstanceAddress): Followed {
    const followed = { address, polls: new Set<Poll>(), isBusy: false, isDue: false, pause: undefined };
    this.#instances.set(address.stored, followed);
    return followed;
  }

  #startRound(followed: Followed): void {
    followed.isDue = followed.isBusy;
    if (followed.isBusy) return;
    followed.isBusy = true;
    const { runtime, queries } = this.#parts;
    // Not at once: the entry that is being applied has not been committed to the store.
    runtime.nextTurn(() => queries.enqueue(followed.address, this.#round(followed), () => this.#pause(followed, 0)));
  }

  *#round(followed: Followed): Steps {
    const { runtime } = this.#parts;
    const { address, polls } = followed;
    const shared = new BoundedCache<string, Run>(SHARED_BYTES_MAX, (_, { reply }) => reply.length);
    let costMs = 0;
    followed.isDue = false;
    // A poll that comes later may have seen a newer state than a run of this round.
    for (const poll of Array.from(polls)) {
      const { request, batch, question } = poll;
      const begun = runtime.now();
      try {
        if (!polls.has(poll) || !this.#needsRun(poll, address, begun)) continue;
        const run = shared.get(question) ?? (yield* this.#run(request, address, batch));
        if (run.isForAll) shared.set(question, run);
        poll.stamp = run.stamp;
        if ((run.digest !== poll.digest || poll.endsAt <= begun) && polls.delete(poll)) {
          const reply = this.#results.replyOf(address, batch, run, poll.digest);
          request.answer(reply);
          costMs += ANSWER_MS + reply.length / SENT_BYTES_PER_MS;
        }
      } catch (error) {
        if (polls.delete(poll)) request.fail(error);
      }
      costMs += runtime.now() - begun;
      yield;
    }
    this.#pause(followed, costMs);
  }

  #pause(followed: Followed, costMs: number): void {
    if (this.#instances.get(followed.address.stored) !== followed) return;
    const pauseMs = Math.min(PAUSE_MS.max, Math.max(PAUSE_MS.min, PAUSE_FACTOR * costMs));
    followed.pause = this.#parts.runtime.setTimer(pauseMs, () => {
      followed.isBusy = false;
      if (followed.isDue) this.#startRound(followed);
    });
  }

  *#answerNow(request: QueryRequest, address: InstanceAddress, batch: Batch): Steps {
    const run = yield* this.#run(request, address, batch);
    request.answer(this.#results.replyOf(address, batch, run, undefined));
  }

  *#run(request: QueryRequest, address: InstanceAddress, { version, within, calls, caller }: Batch): Steps<Run> {
    const stamp = this.#stampOf(request, address);
    let isForAll = true;
    const reply = yield* this.#parts.queries.replyTo(request, address, {
      version,
      within,
      calls,
      get caller() {
        isForAll = false;
        return caller;
      },
    });
    return { stamp, reply, digest: digestOf(reply), isForAll, deltas: new Map() };
  }

  /** A query may use the time, so it also runs at the end of a poll. @throws {FlotillaError} as `request.store` */
  #needsRun({ request, stamp, endsAt }: Poll, address: InstanceAddress, now: number): boolean {
    return stamp !== this.#stampOf(request, address) || endsAt <= now;
  }

  /** Differs after each change of the instance, and in another version of the machine. */
  #stampOf(request: QueryRequest, { key, stored, machine }: InstanceAddress): string {
    const { runtime, members } = this.#parts;
    this.#process ??= runtime.random().toString(36).slice(2);
    const store = request.store();
    const revision = store.latest(stored)?.mod ?? 0;
    // The parts of an import follow its head.
    const isReplaced = (store.latest(stored + IMPORTED_SUFFIX)?.mod ?? -1) >= revision;
    const state = isReplaced ? `${revision}-${importStampOf(store, key).revision}` : revision;
    return `${this.#process}.${state}.${members.choice(machine).version}`;
  }
}
