import { check, invariant, type Rule } from '@flotilla/errors/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { ANY_VSHARD } from '@flotilla/wire/internal';
import { SessionGenerations } from './session-generations.js';

/** One session of a client (thesis, section 6.3). */
export interface Session {
  readonly clientId: Uint8Array;
  /** The vShard that it was registered for, and moves with in a split. 65,535 if a command has opened it. */
  readonly vshard: number;
  /** The generation in which a command has opened it; 0 if it was registered. */
  readonly generation: number;
  /** Tells a registered session from others that had its id before; 0 if its registration had no stamp. */
  readonly stamp: number;
  /** How long an idle session is kept (ms). The leader measures it and proposes the expiry. */
  readonly ttlMs: number;
  /** Results up to and including this sequence are not kept; a command with such a sequence is never applied again. */
  acknowledged: number;
  /** Highest sequence that was applied. */
  highest: number;
  /** Results by sequence, in the order in which they were stored. */
  readonly results: Map<number, Uint8Array>;
  /** Bytes of `results`. */
  bytes: number;
  /** The number of its last change, for measuring idleness. Not part of the replicated state. */
  touched: number;
}

type Opening = Pick<Session, 'vshard' | 'ttlMs' | 'generation' | 'stamp'>;

/** Limits of a session table. They affect the replicated state, so all replicas must have the same. */
export interface SessionLimits {
  /** Sessions per group. Beyond it, the least recently used one is evicted. */
  readonly sessionsMax: number;
  /** Results per session. Beyond it, the oldest are evicted as if they had been acknowledged. */
  readonly resultsPerSessionMax: number;
  /** Bytes of results of one session; enforced periodically by `trim`. */
  readonly sessionBytesMax: number;
  /** Bytes of results of all sessions; enforced periodically by `trim`. */
  readonly bytesMax: number;
}

/** Defaults of SessionLimits. */
export const DEFAULT_SESSION_LIMITS: SessionLimits = {
  sessionsMax: 100_000,
  resultsPerSessionMax: 4_096,
  sessionBytesMax: 4 * 1024 * 1024,
  bytesMax: 64 * 1024 * 1024,
};

/**
 * The sessions of one group, least recently used first. Their state depends on the log alone, so that all replicas
 * agree: no clock, no randomness, and no limit that depends on how entries were batched.
 */
export class SessionTable {
  readonly limits: SessionLimits;
  readonly #generations: SessionGenerations;
  readonly #sessions = new Map<string, Session>();
  /** The same sessions, least recently used first. */
  readonly #byUse = new Set<Session>();
  /** Sessions whose results were found above their bound since the last `trim`. */
  readonly #large = new Set<Session>();
  #bytes = 0;
  #changes = 0;

  constructor(limits: SessionLimits, generations: SessionGenerations = new SessionGenerations()) {
    check('sessionsMax', limits.sessionsMax, atLeast(1));
    for (const name of ['sessionBytesMax', 'bytesMax'] as const) check(name, limits[name], atLeast(0));
    this.limits = limits;
    this.#generations = generations;
  }

  get generations(): SessionGenerations {
    return this.#generations;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Bytes of all stored results. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of changes that touched a session: a measure of idleness without a clock. */
  get changes(): number {
    return this.#changes;
  }

  /** All sessions, least recently used first. */
  all(): Iterable<Session> {
    return this.#byUse.values();
  }

  /** Adds a session, such as one from a snapshot, as the most recently used. */
  restore(session: Session): void {
    this.#sessions.set(keyOf(session.clientId, session.vshard), session);
    this.#byUse.add(session);
    invariant(this.#sessions.size === this.#byUse.size, 'a session never replaces one that is open');
    this.#bytes += session.bytes;
    if (session.bytes > this.limits.sessionBytesMax) this.#large.add(session);
  }

  /** Opens a session, or keeps the one that is open, and makes it the most recently used. */
  open(clientId: Uint8Array, vshard: number, ttlMs: number, stamp: number = 0): Session {
    return this.use(clientId, vshard) ?? this.#add(clientId, { vshard, ttlMs, generation: 0, stamp });
  }

  /** Opens the session of a command, which must not be in the table. Undefined if it may have been there before. */
  openOnce(clientId: Uint8Array, generation: number, ttlMs: number): Session | undefined {
    if (!this.#generations.admits(generation, textOf(clientId))) return undefined;
    return this.#add(clientId, { vshard: ANY_VSHARD, ttlMs, generation, stamp: 0 });
  }

  #add(clientId: Uint8Array, { vshard, ttlMs, generation, stamp }: Opening): Session {
    while (this.#sessions.size >= this.limits.sessionsMax) this.#evictOldest();
    // A copy: the entry's bytes are a view of a whole frame, which the session would keep alive.
    const own = clientId.slice();
    this.#changes++;
    const session: Session = {
      clientId: own,
      vshard,
      generation,
      stamp,
      ttlMs,
      acknowledged: 0,
      highest: 0,
      results: new Map(),
      bytes: 0,
      touched: this.#changes,
    };
    this.restore(session);
    return session;
  }

  /** Returns the session, if it exists, and marks it as most recently used. */
  use(clientId: Uint8Array, vshard: number): Session | undefined {
    const session = this.#sessions.get(keyOf(clientId, vshard));
    if (session === undefined) return undefined;
    this.#byUse.delete(session);
    this.#byUse.add(session);
    this.#changes++;
    session.touched = this.#changes;
    return session;
  }

  /** @internal Returns the session, if it exists. It changes nothing. */
  find(clientId: Uint8Array, vshard: number): Session | undefined {
    return this.#sessions.get(keyOf(clientId, vshard));
  }

  has(clientId: Uint8Array, vshard: number): boolean {
    return this.#sessions.has(keyOf(clientId, vshard));
  }

  /** Whether the result of a command is stored. It changes nothing. */
  hasResult(clientId: Uint8Array, vshard: number, sequence: number): boolean {
    return this.#sessions.get(keyOf(clientId, vshard))?.results.has(sequence) === true;
  }

  /** Ends a session, unless it has gone beyond `sequence`. */
  end(clientId: Uint8Array, vshard: number, sequence: number): void {
    const session = this.#sessions.get(keyOf(clientId, vshard));
    if (session === undefined || session.highest > sequence) return;
    this.#remove(session);
  }

  #remove(session: Session): void {
    this.#sessions.delete(keyOf(session.clientId, session.vshard));
    const wasOpen = this.#byUse.delete(session);
    this.#bytes -= session.bytes;
    invariant(wasOpen && this.#sessions.size === this.#byUse.size, 'a session ends once');
    invariant(this.size === 0 ? this.#bytes === 0 : this.#bytes >= 0, 'the table counts the bytes of its sessions');
    if (session.generation !== 0) this.#generations.ended(session.generation, textOf(session.clientId));
  }

  /**
   * The sessions for the group that takes these vShards, least recently used first. Those registered for them are
   * removed here. Those that serve any vShard are copied, since a retry may reach either group.
   *
   * @param takesKeyspaces Their commands name no vShard, so the sessions of the whole group are copied too
   */
  extract(vshards: ReadonlySet<number>, takesKeyspaces: boolean = false): Session[] {
    const isShared = ({ vshard, generation }: Session): boolean =>
      generation !== 0 || (takesKeyspaces && vshard >= VSHARD_COUNT);
    const taken = [...this.#byUse].filter((session) => isShared(session) || vshards.has(session.vshard));
    for (const session of taken) {
      if (isShared(session)) continue;
      this.#remove(session);
      this.#large.delete(session);
    }
    return taken.map(copyOfSession);
  }

  /** Drops the results up to `sequence`, which the client has received. */
  acknowledge(session: Session, sequence: number): void {
    if (sequence <= session.acknowledged) return;
    session.acknowledged = sequence;
    // Results are in log order, which is nearly sequence order. One that is out of order is dropped with its
    // predecessor.
    for (const stored of session.results.keys()) {
      if (stored > sequence) return;
      this.#forget(session, stored);
    }
  }

  /** Reserves an entry for the result of a sequence that is about to be applied. */
  reserve(session: Session, sequence: number): void {
    invariant(this.#byUse.has(session), 'only an open session applies commands');
    invariant(sequence > session.acknowledged, 'an acknowledged command is not applied again');
    invariant(!session.results.has(sequence), 'a command that has a result is not applied again');
    session.highest = Math.max(session.highest, sequence);
    session.results.set(sequence, NO_RESULT);
    if (session.results.size > this.limits.resultsPerSessionMax) this.#evictOldestResult(session);
  }

  /** Stores the result of a sequence that was reserved, unless the sequence was abandoned meanwhile. */
  store(session: Session, sequence: number, result: Uint8Array): void {
    const before = session.results.get(sequence);
    if (before === undefined) {
      invariant(sequence <= session.acknowledged, 'a result is dropped only if no retry can apply its command');
      return;
    }
    invariant(before === NO_RESULT && result.length > 0, 'a command gets one result, which is not empty');
    session.results.set(sequence, result);
    session.bytes += result.length;
    if (session.bytes > this.limits.sessionBytesMax) this.#large.add(session);
    // A session that ended before its result arrived is no longer counted.
    if (this.#byUse.has(session)) this.#bytes += result.length;
  }

  /** @internal Replaces the results up to `sequence`. Call it after all results are stored. */
  replaceResults(clientId: Uint8Array, vshard: number, sequence: number, result: Uint8Array): void {
    const session = this.find(clientId, vshard);
    if (session === undefined) return;
    for (const [stored, before] of session.results) {
      if (stored > sequence) continue;
      session.results.set(stored, result);
      session.bytes += result.length - before.length;
      this.#bytes += result.length - before.length;
    }
    if (session.bytes > this.limits.sessionBytesMax) this.#large.add(session);
  }

  /**
   * Evicts results until their bytes are within the limits. Call it at points that the log decides, after all results
   * are stored.
   */
  trim(): void {
    const { sessionBytesMax, bytesMax } = this.limits;
    for (const session of this.#large) {
      while (session.bytes > sessionBytesMax) this.#evictOldestResult(session);
    }
    this.#large.clear();
    while (this.#bytes > bytesMax) this.#evictOldest();
  }

  /** Evicts the oldest result. Retries of that or a lower sequence get SessionExpired. */
  #evictOldestResult(session: Session): void {
    const [oldest] = session.results.keys();
    invariant(oldest !== undefined, 'a session that is above its limits has a result');
    this.#forget(session, oldest);
    this.acknowledge(session, oldest);
  }

  #forget(session: Session, sequence: number): void {
    const bytes = session.results.get(sequence)?.length ?? 0;
    session.results.delete(sequence);
    session.bytes -= bytes;
    invariant(session.results.size > 0 || session.bytes === 0, 'a session counts the bytes of its results');
    if (this.#byUse.has(session)) this.#bytes -= bytes;
  }

  #evictOldest(): void {
    const [oldest] = this.#byUse;
    invariant(oldest !== undefined, 'a table that is above its limits has a session');
    this.#remove(oldest);
  }
}

/** No eviction could bring a table within a lower limit. */
function atLeast(least: number): Rule {
  return { must: `be ≥ ${least}`, holds: (value) => typeof value !== 'number' || value >= least };
}

const NO_RESULT = new Uint8Array(0);

/** Not a spread: overriding `results` in a clone would deoptimise all code that reads sessions. */
export function copyOfSession(session: Session): Session {
  const { clientId, vshard, generation, stamp, ttlMs, acknowledged, highest, results, bytes } = session;
  return {
    clientId,
    vshard,
    generation,
    stamp,
    ttlMs,
    acknowledged,
    highest,
    results: new Map(results),
    bytes,
    touched: 0,
  };
}

function keyOf(clientId: Uint8Array, vshard: number): string {
  return `${vshard}/${textOf(clientId)}`;
}

/** One character for each byte. */
export function textOf(clientId: Uint8Array): string {
  // One call for all bytes: appending them one by one creates a string for each.
  return Reflect.apply(String.fromCharCode, undefined, clientId) as string;
}
