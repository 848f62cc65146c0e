// A follower asks again and again, and its request waits until the result differs. If each change ran each query at
// once, followers would starve commands. So the queries of an instance run in rounds, each of which covers all changes
// since the last one, and a pause after each round leaves most of the time to commands.
import { checkSize, notReady } from '@flotilla/errors/internal';
import type { QueryRequest } from '@flotilla/kv/internal/endpoint';
import { LONG_POLL_MS } from '@flotilla/machine-format/internal';
import { type Batch, type Call, toOneByteString } from '@flotilla/protocol/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import { type InstanceAddress, storedKeyOf } from '../instance/instance-address.js';
import { FollowedResults, type Run } from './followed-results.js';

/** The leader keeps them for as long as the query is followed. */
const ARGUMENT_BYTES_MAX = 16 * 1_024;
/** A pause is this many times as long as the work before it. */
const PAUSE_FACTOR = 5;
const PAUSE_MS = { min: 10, max: LONG_POLL_MS / 3 };
/** What an answer costs after its round, in ms: to send it, and to take the next poll. */
const ANSWER_MS = 0.05;
const SENT_BYTES_PER_MS = 200_000;

/** A long poll. Its follower keeps `stamp` and `digest` between two polls, as `seen`. */
export interface Poll {
  readonly request: QueryRequest;
  readonly batch: Batch;
  /** Stands for the query and its arguments. */
  readonly question: string;
  readonly endsAt: number;
  /** Of the result that the follower has; empty if it has none. */
  readonly digest: string;
  /** Of the last state that is known to give that result. */
  stamp: string;
}

/** One round for one instance. */
export interface Round {
  readonly address: InstanceAddress;
  /** Those that were waiting at its start. A later one may have seen a newer state than a run of this round. */
  readonly polls: readonly Poll[];
  /** The polls without any result that have come since the start, or since the last call. Each needs a new run. */
  takeNewcomers(): readonly Poll[];
  /** False if its result is current, or if it has ended. */
  needsRun(poll: Poll): boolean;
  /** Answers a poll if the result is new to it. Returns what that costs, in ms. */
  settle(poll: Poll, run: Run): number;
  fail(poll: Poll, error: unknown): void;
  /** @param costMs That of the work which no pause has followed yet */
  end(costMs: number): void;
}

/** The instances whose queries are followed. */
export interface PollSource {
  leads(group: number): boolean;
  /** Differs after each change of the instance. @throws {FlotillaError} as `request.store` */
  stateOf(request: QueryRequest, address: InstanceAddress): string;
  /** Runs a round. It calls `begin` when it is ready, or `skip` if it cannot run. */
  runRound(address: InstanceAddress, begin: () => Round, skip: () => void): void;
}

interface Followed {
  readonly address: InstanceAddress;
  readonly polls: Set<Poll>;
  newcomers: Poll[];
  /** From the start of a round to the end of the pause after it. */
  isBusy: boolean;
  isDue: boolean;
  pause: Timer | undefined;
}

/** The pause after work for followers, in ms. */
export function pauseAfter(costMs: number): number {
  return Math.min(PAUSE_MS.max, PAUSE_FACTOR * costMs);
}

/** Keeps the polls of followers, and decides when their queries run again. */
export class LongPolls {
  readonly #runtime: Runtime;
  readonly #source: PollSource;
  /** By the stored key of the instance. */
  readonly #instances = new Map<string, Followed>();
  readonly #results = new FollowedResults();
  /** No stamp of another process is taken for one of this, whose code or data may differ. */
  #process: string | undefined;
  /** When the last poll came. */
  #askedAt = 0;

  constructor(runtime: Runtime, source: PollSource) {
    this.#runtime = runtime;
    this.#source = source;
  }

  /** Call it for each request of a follower. @throws {FlotillaError} LimitExceeded */
  admit({ calls }: Batch): void {
    checkSize('the arguments of a followed query', (calls[0] as Call).args.length, ARGUMENT_BYTES_MAX);
    this.#askedAt = this.#runtime.now();
  }

  /** Keeps a request until its result differs. One without a result is answered in the next round. */
  add(request: QueryRequest, address: InstanceAddress, batch: Batch): void {
    const { name, args } = batch.calls[0] as Call;
    const [stamp = '', digest = ''] = batch.seen?.split(' ', 2) ?? [];
    const isCurrent = stamp === this.stampOf(request, address);
    const followed = this.#instances.get(address.stored) ?? this.#open(address);
    const search = [batch.within?.key, batch.within?.end].map((key) => key && `${key.length} ${toOneByteString(key)}`);
    const question = `${batch.version} ${search.join()} ${name.length} ${name}${toOneByteString(args)}`;
    const poll = { request, batch, question, stamp, digest, endsAt: this.#runtime.now() + LONG_POLL_MS };
    followed.polls.add(poll);
    if (digest === '') followed.newcomers.push(poll);
    request.defer();
    if (!isCurrent) this.#startRound(followed);
  }

  /** Answers a request that has not waited. */
  answerNow(request: QueryRequest, address: InstanceAddress, batch: Batch, run: Run): void {
    request.answer(this.#results.replyOf(address, batch, run, undefined));
  }

  /** Take it before the query runs. @throws {FlotillaError} as `request.store` */
  stampOf(request: QueryRequest, address: InstanceAddress): string {
    this.#process ??= this.#runtime.random().toString(36).slice(2);
    return `${this.#process}.${this.#source.stateOf(request, address)}`;
  }

  /** An entry for the instance with this head is being applied. */
  changing(headKey: Uint8Array): void {
    const followed = this.#instances.size === 0 ? undefined : this.#instances.get(storedKeyOf(headKey));
    if (followed !== undefined) this.#startRound(followed);
  }

  /** Call it every second or so. It notices all else: snapshots, splits, new code, and followers that have left. */
  tick(): void {
    const now = this.#runtime.now();
    if (now > this.#askedAt + 2 * LONG_POLL_MS) this.#results.clear();
    const leads = new Map<number, boolean>();
    for (const [key, followed] of this.#instances) {
      for (const poll of followed.polls) {
        const { group } = poll.request;
        try {
          if (!leads.has(group)) leads.set(group, this.#source.leads(group));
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
    const followed = { address, polls: new Set<Poll>(), newcomers: [], isBusy: false, isDue: false, pause: undefined };
    this.#instances.set(address.stored, followed);
    return followed;
  }

  #startRound(followed: Followed): void {
    followed.isDue = followed.isBusy;
    if (followed.isBusy) return;
    followed.isBusy = true;
    // Not at once: the entry that is being applied has not been committed to the store.
    this.#runtime.nextTurn(() =>
      this.#source.runRound(
        followed.address,
        () => this.#beginRound(followed),
        () => this.#pause(followed, 0),
      ),
    );
  }

  #beginRound(followed: Followed): Round {
    const { address, polls } = followed;
    const fail = (poll: Poll, error: unknown): void => {
      if (polls.delete(poll)) poll.request.fail(error);
    };
    followed.isDue = false;
    followed.newcomers = [];
    return {
      address,
      polls: [...polls],
      takeNewcomers: () => followed.newcomers.splice(0),
      fail,
      needsRun: (poll) => {
        try {
          return polls.has(poll) && this.#needsRun(poll, address, this.#runtime.now());
        } catch (error) {
          fail(poll, error);
          return false;
        }
      },
      settle: (poll, run) => {
        poll.stamp = run.stamp;
        if ((run.digest === poll.digest && poll.endsAt > this.#runtime.now()) || !polls.has(poll)) return 0;
        const reply = this.#results.replyOf(address, poll.batch, run, poll.digest || undefined);
        polls.delete(poll);
        poll.request.answer(reply);
        return ANSWER_MS + reply.length / SENT_BYTES_PER_MS;
      },
      end: (costMs) => this.#pause(followed, costMs),
    };
  }

  #pause(followed: Followed, costMs: number): void {
    if (this.#instances.get(followed.address.stored) !== followed) return;
    followed.pause = this.#runtime.setTimer(Math.max(PAUSE_MS.min, pauseAfter(costMs)), () => {
      followed.isBusy = false;
      if (followed.isDue) this.#startRound(followed);
    });
  }

  /** A query may use the time, so it also runs at the end of a poll. @throws {FlotillaError} as `request.store` */
  #needsRun({ request, stamp, endsAt }: Poll, address: InstanceAddress, now: number): boolean {
    return stamp !== this.stampOf(request, address) || endsAt <= now;
  }
}
