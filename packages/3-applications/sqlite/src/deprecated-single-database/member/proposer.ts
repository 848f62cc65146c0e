import { decode } from '@flotilla/bytes/internal';
import { type GroupNode, inOwnContext } from '@flotilla/node/internal/server';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Trial } from '../commands/try-commands.js';
import { type Change, encodeEntry, RESULT } from '../replica/entry.js';
import type { Replica } from '../replica/replica.js';
import type { SqliteMachine } from '../replica/sqlite-machine.js';
import type { MemberRuntimes } from '../runtimes/member-runtimes.js';
import type { OtherRuntimes } from '../runtimes/other-runtimes.js';
import { type Refusal, Rehearsals } from '../runtimes/rehearsals.js';
import type { MemberTurns } from './member-turns.js';

/** A trial of this many ms is slow: to lose it again would cost more than a pause before it. */
const SLOW_MS = 100;
/** The others wait this many times as long as a trial took. The member must first apply what they wrote meanwhile. */
const PATIENCE_PER_TRIAL = 3;
const NO_CHANGE: Change = { kind: 'commands', commands: [] };

/** The result of a trial, and whether it counts. */
interface Attempt<Result> {
  readonly isApplied: boolean;
  readonly result: Result;
  /** Set if the change was left out, because of the SQLite of another member. */
  readonly refusal?: Refusal;
}

/** Computes changes on this member's replica, and proposes them. It takes one caller at a time. */
export class Proposer {
  readonly #node: GroupNode;
  readonly #machine: SqliteMachine;
  readonly #turns: MemberTurns;
  readonly #runtimes: MemberRuntimes;
  readonly #rehearsals: Rehearsals;
  /** The version that the leader has reported last. */
  #leaderVersion = 0;
  /** The time of the trials that have come too late since the last one that did not, in ms. */
  #lostMs = 0;

  constructor(node: GroupNode, machine: SqliteMachine, turns: MemberTurns, runtimes: MemberRuntimes) {
    this.#node = node;
    this.#machine = machine;
    this.#turns = turns;
    this.#runtimes = runtimes;
    this.#rehearsals = new Rehearsals(node, runtimes, (use) => this.withReplica(use));
  }

  /** Whether the others wait long for this member. An entry without a change lets them go on. */
  get holdsLongTurn(): boolean {
    return this.#lostMs >= SLOW_MS;
  }

  /** Uses the replica outside of the log. An error of the disk stops it there, too. */
  withReplica<T>(use: (replica: Replica) => T): T {
    // The state of a stopped replica may be in the middle of an entry.
    const { refusal } = this.#node;
    if (refusal !== undefined) throw refusal;
    const { replica } = this.#machine.file;
    try {
      return use(replica);
    } finally {
      const { failure } = replica.database.connection;
      if (failure !== undefined) this.#node.fail(failure);
    }
  }

  /** Resolves when this member has caught up with what it has heard of, and no other is ahead of it. */
  async whenNext(isWanted: () => boolean): Promise<void> {
    if (this.withReplica(({ version }) => version) < this.#leaderVersion) await this.#node.read();
    await this.#turns.whenNext(this.#node.id, isWanted);
    if (!this.holdsLongTurn) return;
    // The others may each have sent one more entry before they heard of this turn.
    await delay(systemRuntime, SLOW_MS);
    await this.#node.read();
  }

  /**
   * Runs a trial, and proposes its change. One without writes is proposed too: only the log can tell whether it has
   * read the newest state.
   *
   * @param timeoutOf Gets the result of the trial, and returns how long to wait for the log, in ms
   */
  async attempt<Result>(
    run: (replica: Replica, others: OtherRuntimes) => Trial<Result>,
    timeoutOf: (result: Result) => number,
  ): Promise<Attempt<Result>> {
    await this.#runtimes.learn();
    const lostBeforeMs = this.#lostMs;
    this.#lostMs = 0;
    const startMs = systemRuntime.now();
    const { entry, result, others } = this.withReplica((replica) => {
      const { origin, version: base, deviation } = replica;
      const known = this.#runtimes.othersFor(replica);
      const trial = inOwnContext(() => run(replica, known));
      replica.unlockSchema();
      const head = { origin, base, deviation, member: this.#node.id, patienceMs: 0 };
      return { entry: { ...head, change: trial.change }, result: trial.result, others: known };
    });
    const trialMs = systemRuntime.now() - startMs;
    const refusal = await this.#rehearsals.refusalOf(entry, others.isMixed, trialMs);
    const patienceMs = Math.ceil(PATIENCE_PER_TRIAL * (systemRuntime.now() - startMs) + lostBeforeMs);
    // An entry without a change ends this member's turn.
    const change = refusal === undefined ? entry.change : NO_CHANGE;
    // The callers of a slow trial may be gone, but this member must learn whether the others wait for it.
    const timeoutMs = Math.ceil(Math.max(1, timeoutOf(result), PATIENCE_PER_TRIAL * trialMs));
    const answer = await this.#node.call(encodeEntry({ ...entry, patienceMs, change }), { timeoutMs });
    const { isApplied, version } = decode(RESULT, answer);
    this.#leaderVersion = version;
    if (refusal !== undefined) return { isApplied: false, result, refusal };
    if (!isApplied && trialMs >= SLOW_MS) this.#lostMs = lostBeforeMs + trialMs;
    return { isApplied, result };
  }
}
