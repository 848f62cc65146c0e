import type { ClusterNode } from '@flotilla/cluster';
import { type ClockReadings, readWallClocks } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';

/** This node's clock is wrong if most voters differ from it by more than this, in the same direction (ms). */
const TOLERANCE_MS = 5_000;
/** A wall clock that has moved this far against the monotonic one was set, or its process was suspended (ms). */
const JUMP_MS = 1_000;
/** A clock that was not found right is checked again after this time (ms). */
const RECHECK_MS = 1_000;
/** How long a check waits for voters beyond a majority (ms). */
const PATIENCE_MS = 50;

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
 * found right is trusted until it jumps, so commands do not wait for the voters.
 */
export class CheckedClock {
  readonly #node: ClusterNode;
  readonly #runtime: Runtime;
  readonly #checks = new Map<number, Promise<void>>();
  #verdict: Verdict | undefined;
  /** The last time that was found right, minus the monotonic clock. */
  #rightSkewMs: number | undefined;

  constructor(node: ClusterNode, runtime: Runtime) {
    this.#node = node;
    this.#runtime = runtime;
  }

  /** In ms since 1970. */
  nowMs(): number {
    const verdict = this.#verdict;
    if (verdict?.majorityMs === undefined) return this.#runtime.wallClock();
    return verdict.majorityMs + this.#runtime.now() - verdict.at;
  }

  /**
   * Asks the voters of a group, if the last verdict is outdated. Returns a promise, which never rejects, while it
   * waits.
   */
  check(group: number): Promise<void> | undefined {
    if (this.isCurrent) return undefined;
    if (!this.#checks.has(group)) this.#ask(group);
    return this.#checks.get(group);
  }

  /** Whether `check` has nothing to do. */
  get isCurrent(): boolean {
    if (this.#verdict === undefined) return false;
    const { at, skewMs, isRight } = this.#verdict;
    const now = this.#runtime.now();
    return Math.abs(this.#runtime.wallClock() - now - skewMs) < JUMP_MS && (isRight || now - at < RECHECK_MS);
  }

  /**
   * After a jump, a slow voter may leave the check without a majority either way. Then the time from before the jump
   * counts, unless most of the voters that have answered are nearer to the new time, as after a suspension.
   */
  #timeBeforeJump(at: number, ownMs: number, readings: ClockReadings | undefined): number | undefined {
    const beforeMs = at + (this.#rightSkewMs ?? ownMs - at);
    if (Math.abs(ownMs - beforeMs) <= TOLERANCE_MS) return undefined;
    const others =
      readings?.voters.flatMap((voter) => (voter === this.#node.nodeId ? [] : (readings.clocks.get(voter) ?? []))) ??
      [];
    // Without any answer, only an earlier verdict speaks against the clock.
    if (others.length === 0) return this.#verdict?.majorityMs === undefined ? undefined : beforeMs;
    const nearer = others.filter(({ lowMs }) => Math.abs(lowMs - beforeMs) < Math.abs(lowMs - ownMs));
    return 2 * nearer.length >= others.length ? beforeMs : undefined;
  }

  #ask(group: number): void {
    const runtime = this.#runtime;
    const { promise, resolve } = Promise.withResolvers<void>();
    const done = (readings: ClockReadings | undefined): void => {
      const [at, ownMs] = [runtime.now(), runtime.wallClock()];
      const judgement = judged(ownMs, readings);
      const { isRight, majorityMs = isRight ? undefined : this.#timeBeforeJump(at, ownMs, readings) } = judgement;
      this.#verdict = { at, skewMs: ownMs - at, isRight, majorityMs };
      if (isRight) this.#rightSkewMs = ownMs - at;
      this.#checks.delete(group);
      resolve();
    };
    this.#checks.set(group, promise);
    try {
      readWallClocks({ node: this.#node, runtime, time: runtime }, group, PATIENCE_MS, done);
    } catch {
      // The node has failed, or the replica is just being opened or dropped.
      done(undefined);
    }
  }
}

function judged(ownMs: number, readings: ClockReadings | undefined): Pick<Verdict, 'isRight' | 'majorityMs'> {
  if (readings === undefined) return { isRight: false, majorityMs: undefined };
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
