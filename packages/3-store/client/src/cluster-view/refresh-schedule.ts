import type { Runtime, Timer } from '@flotilla/runtime';
import { refusesClient } from '../client-errors.js';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import type { NodeLink } from '../connection/node-link.js';
import type { NodeLinks } from '../connection/node-links.js';

/**
 * Average interval between the maps of an idle client, in ms. It must learn of new members before all old ones are
 * replaced.
 */
const IDLE_MS = 15_000;
/** A visitor dials only its endpoints. It needs a map only for the generations of sessions, which last two minutes. */
const VISITOR_IDLE_MS = 70_000;
/** After a lost connection, the map is fetched at a random time within this window, to spread the clients, in ms. */
const LOST_MS = 1_000;
/** For the further dials of a visitor that nobody has called. */
const VISITOR_BACKOFF: Backoff = { firstMs: 1_500, maxMs: 3_000 };

/** Decides when a client fetches the map without a call that needs it. A client without a connection dials for that. */
export class RefreshSchedule {
  readonly #runtime: Runtime;
  readonly #links: NodeLinks;
  readonly #refresh: () => void;
  #timer: Timer | undefined;
  /** The dials that a visitor has planned since a link last opened, and the time of the last. */
  #dials = 0;
  #dialAt = -Infinity;

  constructor(runtime: Runtime, links: NodeLinks, refresh: () => void) {
    this.#runtime = runtime;
    this.#links = links;
    this.#refresh = refresh;
  }

  /**
   * How long a visitor without a connection rests before it dials, in ms; 0 for every other client. Watches and
   * followers wait for that, so that a crowd does not return all at once. Calls do not wait.
   */
  get msUntilDial(): number {
    const ms = this.#dialAt - this.#runtime.now();
    return ms > 0 && this.#links.open().length === 0 ? Math.ceil(ms) : 0;
  }

  /** Keeps the map fresh from now on, also while the client is idle. */
  start(): void {
    this.#refreshIn((this.#links.isVisitor ? VISITOR_IDLE_MS : IDLE_MS) * (0.5 + this.#runtime.random()));
  }

  /** A lost connection may mean that the view is stale. */
  linkChanged({ isOpen, isSilent, failure }: NodeLink): void {
    if (isOpen) this.#dials = 0;
    if (isOpen || this.#timer === undefined) return;
    const soonMs = LOST_MS * this.#runtime.random();
    // A silent link dials by itself, and a visitor that is refused should soon learn whether that is final.
    const mayRest = this.#links.isVisitor && !isSilent && (failure === undefined || !refusesClient(failure));
    if (!mayRest) return this.#refreshIn(soonMs);
    if (this.#dialAt > this.#runtime.now()) return;
    const ms = this.#dials === 0 ? soonMs : backoffMs(this.#runtime, VISITOR_BACKOFF, this.#dials);
    this.#dials++;
    this.#dialAt = this.#runtime.now() + ms;
    this.#refreshIn(ms);
  }

  #refreshIn(ms: number): void {
    this.#timer?.cancel();
    this.#timer = this.#runtime.setTimer(ms, () => {
      this.start();
      this.#refresh();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
