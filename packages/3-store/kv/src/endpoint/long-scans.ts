import { aborted, overloaded } from '@flotilla/errors/internal';
import type { EndpointContext } from './endpoint-context.js';
import type { Requester } from './pending-requests.js';

/** A read that takes several turns. Its revisions are pinned, so that writes and compaction can continue. */
export interface LongScan {
  readonly requester: Requester;
  readonly id: number;
  /** The subject of the token that sent it. */
  readonly owner: string | undefined;
  /** Returns true once it has answered. */
  step(): boolean;
  fail(error: unknown): void;
  /** Called once, at its end. */
  release(): void;
}

/** The part of the long scans that the subject of a token may take. */
const OWNER_SHARE = 1 / 16;

/** Gives the long scans of a server one step each in turn, so that they do not block other work. */
export class LongScans {
  readonly #context: EndpointContext;
  readonly #scans: LongScan[] = [];
  readonly #cancelled = new WeakSet<LongScan>();
  #isScheduled = false;

  constructor(context: EndpointContext) {
    this.#context = context;
  }

  get size(): number {
    return this.#scans.length;
  }

  /** Runs a scan to its end, or fails it with Overloaded. */
  add(scan: LongScan): void {
    const refusal = this.#refusal(scan.owner);
    if (refusal === undefined) return this.#queue(scan);
    scan.release();
    scan.fail(refusal);
  }

  #refusal(owner: string | undefined): Error | undefined {
    const { scansMax } = this.#context.limits;
    if (this.#scans.length >= scansMax) return overloaded('long scans under way', scansMax);
    const ownMax = Math.ceil(scansMax * OWNER_SHARE);
    const isGreedy = owner !== undefined && this.#scans.filter((each) => each.owner === owner).length >= ownMax;
    return isGreedy ? overloaded('long scans of one subject', ownMax) : undefined;
  }

  cancel(requester: Requester, id: number): void {
    for (const scan of this.#scans) if (scan.requester === requester && scan.id === id) this.#cancelled.add(scan);
  }

  #queue(scan: LongScan): void {
    this.#scans.push(scan);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#scans.length === 0) return;
    this.#isScheduled = true;
    this.#context.runtime.nextTurn(this.#stepNext);
  }

  readonly #stepNext = (): void => {
    this.#isScheduled = false;
    const scan = this.#scans.shift() as LongScan;
    if (this.#step(scan)) scan.release();
    else this.#scans.push(scan);
    this.#schedule();
  };

  /** True once the scan needs no more steps. */
  #step(scan: LongScan): boolean {
    if (scan.requester.closed) return true;
    try {
      // The client ignores the answer, but its connection counts the request until then.
      if (this.#cancelled.has(scan)) throw aborted('the read was cancelled');
      return scan.step();
    } catch (error) {
      scan.fail(error);
      return true;
    }
  }
}
