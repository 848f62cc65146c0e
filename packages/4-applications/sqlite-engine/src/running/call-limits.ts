// Ends a call that runs for too long, or that nobody waits for. A function can be stopped only while it uses SQL.
import { shown } from '@flotilla/errors/internal';
import { endlessCall } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { endedCall, RECURSION_MS } from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import type { TenantWrites } from './tenant-writes.js';

/** A command that writes may be a backfill, so it gets this many times `recursionMs` for all its statements. */
const BACKFILL_FACTOR = 5;

/** The commands that were stopped in a shared transaction. Each then runs alone, and must not get its time again. */
const stoppedInShared = new WeakMap<Call, Error>();

interface Limits {
  /** See `RunSpec`. */
  readonly recursionMs: number;
  readonly isInterrupted: (() => boolean) | undefined;
  /** Undefined for a query. */
  readonly writes: TenantWrites | undefined;
}

/** Watches one run of a call. It uses the system's clock, since virtual time would stand still. */
export class CallLimits {
  /** Why the call must stop. Each later check throws it. */
  stop: Error | undefined;
  readonly #connection: PlainConnection;
  readonly #call: Call;
  readonly #limits: Limits;
  readonly #begunAt = systemRuntime.now();
  #statement = { count: -1, firstCheckAt: 0 };

  /** @throws what has just stopped the call in a shared transaction */
  constructor(connection: PlainConnection, call: Call, limits: Limits) {
    const earlier = stoppedInShared.get(call);
    stoppedInShared.delete(call);
    if (earlier !== undefined) throw earlier;
    this.#connection = connection;
    this.#call = call;
    this.#limits = limits;
  }

  /** Call it before each statement. */
  readonly checkCall = (): void => {
    const { recursionMs, writes } = this.#limits;
    // After one slow call, the healthy calls of that function must keep their usual time.
    const usualMs = recursionMs === RECURSION_MS.repeatedQuery ? RECURSION_MS.query : recursionMs;
    const limitMs = writes?.hasTried === true ? BACKFILL_FACTOR * usualMs : usualMs;
    const ms = limitMs === Infinity ? 0 : systemRuntime.now() - this.#begunAt;
    if (ms > limitMs) this.stop ??= endlessLoop(this.#call.name, limitMs, ms);
    this.#throwIfStopped();
  };

  /** Call it now and then during a recursive statement. */
  readonly checkRecursion = (): void => {
    const [count, now, { recursionMs }] = [this.#connection.statementCount, systemRuntime.now(), this.#limits];
    if (this.#statement.count !== count) this.#statement = { count, firstCheckAt: now };
    const ms = now - this.#statement.firstCheckAt;
    if (ms > recursionMs) this.stop ??= endlessRecursion(this.#call.name, recursionMs, ms);
    this.#throwIfStopped();
  };

  #throwIfStopped(): void {
    const { isInterrupted, writes } = this.#limits;
    if (isInterrupted?.() === true) this.stop ??= endedCall(this.#call.name);
    if (this.stop === undefined) return;
    if (writes?.isShared === true && writes.hasTried) stoppedInShared.set(this.#call, this.stop);
    throw this.stop;
  }
}

function endlessLoop(name: string, limitMs: number, ms: number): Error {
  const message = `${shown(name)} was still running statements after ${limitMs} ms, so it was ended and has changed nothing. Look for an endless loop. A call that needs more time must be split, or run with \`module\``;
  return endlessCall(message, limitMs, Math.ceil(ms));
}

function endlessRecursion(name: string, limitMs: number, ms: number): Error {
  const message = `a recursive statement of ${shown(name)} has not ended within ${limitMs} ms. Its rows may form a circle: use UNION instead of UNION ALL, or limit the depth`;
  return endlessCall(message, limitMs, Math.ceil(ms));
}
