// Chromium counts the failed and the pending WebTransport handshakes of a page, and keeps a failure for five minutes.
// With a count of n, it delays the next handshake by about 10 ms × 2^(n − 1), up to a minute, whatever its address
// (web_transport_throttle_context.cc). A closed port fails at once, so a page can afford only about ten attempts in an
// outage. Their timing is decided here, for all transports of the page together.
import { unreachable } from '@flotilla/errors/internal';
import { backoffMs, onAbort, type Runtime, type Timer } from '@flotilla/runtime/internal';
import { abortError } from '@flotilla/transport/internal/multiplex';
import { dialError } from './session-errors.js';

/** Chromium's delay, which it multiplies by a random factor of 0.5 to `jitterMax`. */
const THROTTLE = { firstMs: 10, maxMs: 60_000, jitterMax: 1.5, memoryMs: 300_000 };
/**
 * The pauses between the attempts of a page without a session (ms). The last `earlyMs` ends before the 20th second. So
 * two servers are tried within 15 s after an outage of 5 s, and one of them may stay down.
 */
const OUTAGE_PAUSES = {
  /** Two minutes cost about eleven failures. The page then needs only one session. */
  quick: { earlyMs: [2_000, 5_000, 12_500], laterMs: 14_000 },
  /** Two minutes cost nine failures. A member cannot afford more, since it needs a session with each of its servers. */
  sparing: { earlyMs: [9_000, 10_900], laterMs: 14_900 },
};
/** The pauses for one address while the page has other sessions. */
const ADDRESS_PAUSES = { firstMs: 4_000, maxMs: 60_000 };
/** Sessions that end within this time after a failure belong to the same outage (ms). */
const SAME_OUTAGE_MS = 4_000;
/** A server that went down this long before the page's last session ended may be back, as in a rolling restart (ms). */
const EARLIER_MS = 2_000;
/** An address that has failed this often is tried after the others. */
const DEAD_AFTER_FAILURES = 3;
/** A dial waits only for a turn that is this near (ms). Clients and members dial again within 3 s, and miss none. */
const NEAR_TURN_MS = 4_500;
/** The longest wait of a dial behind the handshakes of other dials (ms). */
const WAIT_MAX_MS = 10_000;

/** The permission for one handshake. Only the first call of `end` counts. */
export interface Turn {
  end(outcome: 'opened' | 'unused' | { readonly error: unknown }): void;
}

/** An address whose last session was lost, or whose last handshake has failed. */
interface DownAddress {
  readonly sinceMs: number;
  /** When it was last seen to be down. */
  readonly seenAtMs: number;
  readonly failures: number;
  /** Why its last handshake has failed, if one has. */
  readonly error?: unknown;
}

interface Waiter extends Pick<PromiseWithResolvers<Turn>, 'resolve' | 'reject'> {
  readonly address: string;
  readonly untilMs: number;
}

/** Lets the dials of a page try addresses that are down one at a time, and rarely. Other addresses never wait. */
export class HandshakePacer {
  readonly #runtime: Runtime;
  readonly #down = new Map<string, DownAddress>();
  readonly #waiters = new Set<Waiter>();
  /** The times of the failures that Chromium still counts. */
  #failuresAtMs: number[] = [];
  /** The latest time at which the last failed handshake can have left the browser. */
  #attemptedAtMs = -Infinity;
  /** The failed rounds of the present outage. */
  #rounds = 0;
  #sessions = 0;
  #hasHadSession = false;
  #hasMember = false;
  /** One address that went down before this time is tried without a pause. */
  #earlierThanMs = -Infinity;
  #isTrying = false;
  #timer: Timer | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Rejects with Unreachable if the turn of the address is not near, and with Aborted. */
  async turn(address: string, signal: AbortSignal): Promise<Turn> {
    if (signal.aborted) throw abortError(`dialling ${address}`, signal);
    const { promise, resolve, reject } = Promise.withResolvers<Turn>();
    const waiter = { address, resolve, reject, untilMs: this.#runtime.now() + WAIT_MAX_MS };
    const forget = onAbort(signal, () => {
      this.#refuse(waiter, abortError(`dialling ${address}`, signal));
      this.#advance();
    });
    this.#waiters.add(waiter);
    this.#advance();
    return await promise.finally(forget);
  }

  /** Call it once for each turn that has ended with `opened`. @param isLost False if the page has closed the session */
  sessionEnded(address: string, isLost: boolean): void {
    const nowMs = this.#runtime.now();
    this.#sessions--;
    if (isLost && !this.#down.has(address)) this.#down.set(address, { sinceMs: nowMs, seenAtMs: nowMs, failures: 0 });
    if (this.#sessions === 0) this.#earlierThanMs = nowMs - EARLIER_MS;
    if (nowMs > this.#failedAtMs + SAME_OUTAGE_MS) this.#rounds = 0;
    this.#advance();
  }

  /** The page is a member of a cluster, and not only a client. */
  expectMember(): void {
    this.#hasMember = true;
  }

  /** The computer has a network again, so the next attempt need not wait. */
  networkReturned(): void {
    this.#rounds = 0;
    this.#advance();
  }

  #advance(): void {
    const nowMs = this.#runtime.now();
    let nextMs = Infinity;
    for (const waiter of [...this.#waiters].sort((one, other) => this.#compare(one, other))) {
      const down = this.#down.get(waiter.address);
      const dueMs = down === undefined ? nowMs : this.#dueMs(down);
      if (down === undefined || (dueMs <= nowMs && !this.#isTrying)) this.#grant(waiter, down !== undefined);
      else if (dueMs > nowMs + NEAR_TURN_MS || waiter.untilMs <= nowMs)
        this.#refuse(waiter, notTriedYet(waiter.address, down));
      else nextMs = Math.min(nextMs, waiter.untilMs, dueMs > nowMs ? dueMs : Infinity);
    }
    this.#timer?.cancel();
    this.#timer = nextMs === Infinity ? undefined : this.#runtime.setTimer(nextMs - nowMs, () => this.#advance());
  }

  /** The address that has had the longest time to come back goes first, unless it seems to be dead. */
  #compare(one: Waiter, other: Waiter): number {
    const [first, second] = [this.#down.get(one.address), this.#down.get(other.address)];
    const isDead = (down: DownAddress | undefined): number => Number((down?.failures ?? 0) >= DEAD_AFTER_FAILURES);
    return isDead(first) - isDead(second) || (first?.seenAtMs ?? 0) - (second?.seenAtMs ?? 0);
  }

  #dueMs({ sinceMs, seenAtMs, failures }: DownAddress): number {
    if (this.#sessions > 0) {
      // The other sessions may be dead too, without the page knowing it yet.
      const afterLastFailureMs = this.#rounds === 0 ? -Infinity : this.#failedAtMs + SAME_OUTAGE_MS;
      return Math.max(afterLastFailureMs, failures === 0 ? seenAtMs : seenAtMs + backoffMs(ADDRESS_PAUSES, failures));
    }
    if (this.#rounds === 0 || (sinceMs < this.#earlierThanMs && failures < DEAD_AFTER_FAILURES)) return -Infinity;
    const triesEarly = !this.#hasMember || this.#down.size === 1 || !this.#hasHadSession;
    const { earlyMs, laterMs } = triesEarly ? OUTAGE_PAUSES.quick : OUTAGE_PAUSES.sparing;
    return this.#attemptedAtMs + (earlyMs[this.#rounds - 1] ?? laterMs) - this.#longestThrottleMs();
  }

  #grant(waiter: Waiter, isRetry: boolean): void {
    const leavesByMs = this.#runtime.now() + this.#longestThrottleMs();
    let hasEnded = false;
    this.#waiters.delete(waiter);
    if (isRetry) this.#isTrying = true;
    waiter.resolve({
      end: (outcome) => {
        if (hasEnded) return;
        hasEnded = true;
        if (isRetry) this.#isTrying = false;
        if (outcome === 'opened') this.#opened(waiter.address);
        else if (outcome !== 'unused') this.#failed(waiter.address, outcome.error, isRetry, leavesByMs);
        this.#advance();
      },
    });
  }

  #refuse(waiter: Waiter, error: Error): void {
    if (this.#waiters.delete(waiter)) waiter.reject(error);
  }

  #opened(address: string): void {
    this.#down.delete(address);
    // An outage has ended, so the other servers are probably back too.
    if (this.#sessions++ === 0) for (const [other, down] of this.#down) this.#down.set(other, { ...down, failures: 0 });
    this.#hasHadSession = true;
    this.#rounds = 0;
  }

  #failed(address: string, error: unknown, isRetry: boolean, leftByMs: number): void {
    const nowMs = this.#runtime.now();
    const { sinceMs = nowMs, failures = 0 } = this.#down.get(address) ?? {};
    this.#down.set(address, { sinceMs, seenAtMs: nowMs, failures: failures + 1, error });
    if (sinceMs < this.#earlierThanMs) this.#earlierThanMs = -Infinity;
    this.#failuresAtMs = [...this.#countedFailures(), nowMs];
    this.#attemptedAtMs = Math.min(nowMs, leftByMs);
    // The first dials of a page run side by side, and are one round.
    this.#rounds = isRetry ? this.#rounds + 1 : Math.max(1, this.#rounds);
  }

  get #failedAtMs(): number {
    return this.#failuresAtMs.at(-1) ?? -Infinity;
  }

  #countedFailures(): number[] {
    return this.#failuresAtMs.filter((atMs) => atMs > this.#runtime.now() - THROTTLE.memoryMs);
  }

  /** How long Chromium may hold back a handshake that begins now. */
  #longestThrottleMs(): number {
    const failures = this.#countedFailures().length;
    return failures === 0 ? 0 : THROTTLE.jitterMax * backoffMs(THROTTLE, failures);
  }
}

function notTriedYet(address: string, { error }: DownAddress): Error {
  if (error !== undefined) return dialError(address, error);
  const reason = 'a connection has just failed, and the browser slows down a page that tries again too often';
  return unreachable(address, `${address} cannot be reached: ${reason}`);
}
