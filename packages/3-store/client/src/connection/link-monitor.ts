import type { Runtime, Timer } from '@flotilla/runtime';

/** A link waits for answers to requests, or only events of watches. */
export type Waiting = 'answers' | 'events';

/** The link that a `LinkMonitor` checks. */
export interface MonitoredLink {
  readonly isVisitor: boolean;
  /** Undefined if nothing is in flight. */
  waiting(): Waiting | undefined;
  /** The time since any bytes arrived, in ms. A node acknowledges the parts of an upload too. */
  silentMs(): number;
  roundTripMs(): number;
  /** Pings the node. The reply resets `silentMs`, or the link calls `heard`. */
  ping(): void;
  /** The node does not answer, though its connection is open: it is frozen, or cut off. */
  becameSilent(): void;
  /** Dials the silent node again, in case only the connection is dead. Called until the node is heard or lost. */
  replace(): void;
  /** The node was alive at this time of the wall clock. */
  heardAt(wallClockMs: number): void;
  /** A silent node was heard again. */
  recovered(): void;
  /** The node was silent for so long that its connection is not worth keeping. */
  lost(): void;
}

/**
 * A node is pinged after this much silence plus a round trip, in ms. Events may be rare, and idle watches must cost
 * little.
 */
const PING_AFTER_MS: { readonly [W in Waiting]: number } = { answers: 400, events: 3_000 };
/** A live node answers within this long plus two round trips, in ms. */
const PING_TIMEOUT_MS = 600;
/**
 * A visitor that waits only for events gives its server one to two times this much longer, in ms. Visitors come in
 * crowds, which would overwhelm a server that is merely busy if they all dialled it again.
 */
const VISITOR_PATIENCE_MS = 3_000;
/** After a silent server has turned out to be busy, a visitor's calls get more time too, for a while (both in ms). */
const BUSY_PATIENCE_MS = 2_000;
const BUSY_FOR_MS = 30_000;
/** The connection to a silent node is dropped after this long, in ms. */
const DROP_AFTER_MS = 15_000;
const REPLACE_EVERY_MS = 250;

/**
 * Detects that a node stopped answering while requests or watches wait for it. An open connection proves nothing: the
 * operating system keeps it open for a process that is frozen, and for a while for a computer that is gone.
 */
export class LinkMonitor {
  /** The node did not answer, and was not heard since. */
  isSilent = false;
  readonly #runtime: Runtime;
  readonly #link: MonitoredLink;
  #timer: Timer | undefined;
  #dueAt = 0;
  /** The kind of wait that the timer was set for. */
  #waiting: Waiting = 'events';
  /** When the current silence began. */
  #since = 0;
  #pingedAt: number | undefined;
  /** By the wall clock, which goes on while a computer sleeps. An answer that is seen later may be that old. */
  #pingedAtWallMs = 0;
  #busyUntil = -Infinity;

  constructor(runtime: Runtime, link: MonitoredLink) {
    this.#runtime = runtime;
    this.#link = link;
  }

  /** Starts to monitor, since a request or a watch now waits for the node. */
  expect(waiting: Waiting): void {
    if (this.#timer !== undefined && (waiting === 'events' || this.#waiting === 'answers')) return;
    if (this.isSilent) return;
    this.#waiting = waiting;
    // A call does not wait for as long as the ping of a watch would.
    if (this.#pingedAt !== undefined)
      return this.#scheduleCheck(Math.max(0, Math.min(this.#dueAt - this.#runtime.now(), this.#pingTimeoutMs())));
    this.#since = this.#runtime.now();
    this.#scheduleCheck(PING_AFTER_MS[waiting]);
  }

  /** A message arrived from the node. */
  heard(): void {
    this.#link.heardAt(this.#runtime.wallClock());
    this.#since = this.#runtime.now();
    this.#pingedAt = undefined;
    if (!this.isSilent) return;
    this.isSilent = false;
    this.#busyUntil = this.#since + BUSY_FOR_MS;
    this.#scheduleCheck(PING_AFTER_MS.answers);
    this.#link.recovered();
  }

  /** The connection is gone. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#pingedAt = undefined;
    this.isSilent = false;
  }

  #scheduleCheck(ms: number): void {
    this.#timer?.cancel();
    this.#dueAt = this.#runtime.now() + ms;
    this.#timer = this.#runtime.setTimer(ms, () => this.#check());
  }

  #check(): void {
    this.#timer = undefined;
    const now = this.#runtime.now();
    const heardAt = now - this.#link.silentMs();
    // The two clocks are read at slightly different times.
    if (heardAt > this.#since + 1) {
      if (this.isSilent) return this.heard();
      this.#link.heardAt(this.#pingedAtWallMs);
      this.#since = heardAt;
      this.#pingedAt = undefined;
    }
    if (this.isSilent) return now - this.#since >= DROP_AFTER_MS ? this.#link.lost() : this.#replace();
    const waiting = this.#link.waiting();
    if (waiting === undefined) return void (this.#pingedAt = undefined);
    this.#waiting = waiting;
    const roundTripMs = this.#link.roundTripMs();
    // After a pause of this process, answers may still be unread.
    const wasPaused = now - this.#dueAt > PING_TIMEOUT_MS / 2;
    const quietMs = PING_AFTER_MS[waiting] + roundTripMs - (now - this.#since);
    // Below one ms a timer may go off without the clock having moved.
    if (this.#pingedAt === undefined && quietMs >= 1) return this.#scheduleCheck(quietMs);
    if (this.#pingedAt === undefined || wasPaused) {
      this.#pingedAt = now;
      this.#pingedAtWallMs = this.#runtime.wallClock();
      this.#scheduleCheck(this.#pingTimeoutMs());
      return this.#link.ping();
    }
    this.isSilent = true;
    this.#since = now;
    this.#replace();
    this.#link.becameSilent();
  }

  #pingTimeoutMs(): number {
    const ms = PING_TIMEOUT_MS + 2 * this.#link.roundTripMs();
    if (!this.#link.isVisitor) return ms;
    if (this.#waiting === 'events') return ms + VISITOR_PATIENCE_MS * (1 + this.#runtime.random());
    return this.#runtime.now() < this.#busyUntil ? ms + BUSY_PATIENCE_MS : ms;
  }

  #replace(): void {
    this.#scheduleCheck(REPLACE_EVERY_MS);
    this.#link.replace();
  }
}
