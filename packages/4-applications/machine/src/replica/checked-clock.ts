import type { ClusterNode } from '@flotilla/cluster';
import type { ClockReadings } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';
import { readVoterClocks } from './voter-clocks.js';

/** This node's clock is wrong if most voters differ from it by more than this, in the same direction (ms). */
const TOLERANCE_MS = 5_000;
/** A wall clock that has moved this far against the monotonic one was set, or its process was suspended (ms). */
const JUMP_MS = 1_000;
/** A clock that was not found right is checked again after this time (ms). */
const RECHECK_MS = 1_000;
/** A leader that no majority has answered asks again after this time (ms). */
const RETRY_MS = 100;

interface Verdict {
  /** The monotonic time of the check, and the wall clock minus that. */
  readonly at: number;
  readonly skewMs: number;
  readonly isRight: boolean;
  /** The time of most voters at the check, if this node's clock was wrong. */
  readonly majorityMs: number | undefined;
}

/**
 * The time that this node gives to commands: that of its wall clock, unless most voters contradict it. A clock that was
 * found right is trusted until it jumps, so commands do not wait for the voters. Any other clock counts only once a
 * majority has answered, which a command needs anyway.
 */
export class CheckedClock {
  readonly #node: ClusterNode;
  readonly #runtime: Runtime;
  readonly #leads: (group: number) => boolean;
  readonly #checks = new Map<number, Promise<void>>();
  #verdict: Verdict | undefined;
  /** The last time that most voters had, minus the monotonic clock. */
  #rightSkewMs: number | undefined;

  constructor(node: ClusterNode, runtime: Runtime, leads: (group: number) => boolean) {
    this.#leads = leads;
    this.#node = node;
    this.#runtime = runtime;
  }

  /** In ms since 1970. */
  nowMs(): number {
    const verdict = this.#verdict;
    if (verdict?.majorityMs === undefined) return this.#runtime.wallClock();
    return verdict.majorityMs + this.#runtime.now() - verdict.at;
  }

  /** Like `nowMs`, for a command that has waited for `check`. It leaves out a jump since then. */
  checkedMs(): number {
    const verdict = this.#verdict;
    const isUnchecked = verdict !== undefined && verdict.majorityMs === undefined && this.#hasJumpedSince(verdict);
    return isUnchecked ? verdict.skewMs + this.#runtime.now() : this.nowMs();
  }

  /**
   * Asks the voters of a group, if the last verdict is outdated. Returns a promise, which never rejects, while it
   * waits. A leader waits until a majority has answered.
   */
  check(group: number): Promise<void> | undefined {
    if (this.isCurrent) return undefined;
    if (!this.#checks.has(group)) this.#ask(group);
    return this.#checks.get(group);
  }

  /** Whether `check` has nothing to do. */
  get isCurrent(): boolean {
    const verdict = this.#verdict;
    if (verdict === undefined || this.#hasJumpedSince(verdict)) return false;
    return verdict.isRight || this.#runtime.now() - verdict.at < RECHECK_MS;
  }

  #hasJumpedSince({ skewMs }: Verdict): boolean {
    return Math.abs(this.#runtime.wallClock() - this.#runtime.now() - skewMs) >= JUMP_MS;
  }

  /**
   * After a jump, a slow voter may leave the check without a majority either way. Then the time from before the jump
   * counts, unless most of the voters that have answered are nearer to the new time, as after a suspension.
   */
  #timeBeforeJump(at: number, ownMs: number, { voters, clocks }: ClockReadings): number | undefined {
    const beforeMs = at + (this.#rightSkewMs ?? ownMs - at);
    if (Math.abs(ownMs - beforeMs) <= TOLERANCE_MS) return undefined;
    const others = voters.flatMap((voter) => (voter === this.#node.nodeId ? [] : (clocks.get(voter) ?? [])));
    const nearer = others.filter(({ lowMs }) => Math.abs(lowMs - beforeMs) < Math.abs(lowMs - ownMs));
    return 2 * nearer.length >= others.length ? beforeMs : undefined;
  }

  #ask(group: number): void {
    const runtime = this.#runtime;
    const { promise, resolve } = Promise.withResolvers<void>();
    // Without an earlier time to go by, only the slow voters can decide between two clocks.
    const needsAll = (readings: ClockReadings): boolean =>
      this.#rightSkewMs === undefined && !judged(runtime.wallClock(), readings).isRight;
    const read = (): void => readVoterClocks({ node: this.#node, runtime, group }, needsAll, done);
    const done = (readings: ClockReadings | undefined): void => {
      if (readings !== undefined) this.#judge(readings);
      else if (this.#leads(group)) return void runtime.setTimer(RETRY_MS, read);
      this.#checks.delete(group);
      resolve();
    };
    this.#checks.set(group, promise);
    read();
  }

  #judge(readings: ClockReadings): void {
    const [at, ownMs] = [this.#runtime.now(), this.#runtime.wallClock()];
    const { isRight, majorityMs } = judged(ownMs, readings);
    const rightMs = isRight ? ownMs : majorityMs;
    if (rightMs !== undefined) this.#rightSkewMs = rightMs - at;
    const givenMs = isRight ? undefined : (majorityMs ?? this.#timeBeforeJump(at, ownMs, readings));
    this.#verdict = { at, skewMs: ownMs - at, isRight, majorityMs: givenMs };
  }
}

function judged(ownMs: number, readings: ClockReadings): Pick<Verdict, 'isRight' | 'majorityMs'> {
  const clocks = readings.voters.flatMap((voter) => readings.clocks.get(voter) ?? []);
  const ahead = clocks.map(({ lowMs }) => lowMs).filter((ms) => ms > ownMs + TOLERANCE_MS);
  const behind = clocks.map(({ highMs }) => highMs).filter((ms) => ms < ownMs - TOLERANCE_MS);
  // Sorted from the farthest, the clock at this index completes a majority.
  const last = readings.voters.length >> 1;
  return {
    isRight: clocks.length - ahead.length - behind.length > last,
    majorityMs: ahead.sort((one, other) => other - one)[last] ?? behind.sort((one, other) => one - other)[last],
  };
}
