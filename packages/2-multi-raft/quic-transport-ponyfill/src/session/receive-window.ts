import { violation } from '../errors.js';

/** The largest window with which a stream starts when it is read, in bytes. */
const START_BYTES = 1024 * 1024;

/** Limits for unread data of a session, in bytes. */
export interface WindowBounds {
  /** For a stream that was not read yet: what its opener may send initially. */
  readonly firstBytes: number;
  /** Maximum for a stream that is being read. */
  readonly streamBytes: number;
  /** Shared by all streams that are being read, in addition to their first bytes. */
  readonly sharedBytes: number;
}

/**
 * The receive windows of a session's streams (flow control, RFC 9000 section 4.1), with a common limit.
 *
 * Each stream has its own first bytes, so that an unread stream never blocks others. When it is read, its window grows
 * from a shared budget, up to as much as remains free there (dynamic thresholds, as used in network switches). Streams
 * that are being read thus converge to equal shares, and those that are no longer read never take the whole budget.
 */
export class ReceiveWindows {
  readonly #bounds: WindowBounds;
  #freeBytes: number;

  constructor(bounds: WindowBounds) {
    this.#bounds = bounds;
    this.#freeBytes = bounds.sharedBytes;
  }

  /** Free part of the shared budget in bytes; below 0 if this side has opened more streams than it has room for. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /**
   * The window of a stream opened by the peer. Its first bytes are reserved for as many streams as the peer may open.
   */
  ofPeer(): ReceiveWindow {
    return this.#window(this.#bounds.firstBytes);
  }

  /** The window of a stream opened by this side. Even its first bytes come from the shared budget. */
  ofOwn(): ReceiveWindow {
    return this.#window(0);
  }

  #window(ownBytes: number): ReceiveWindow {
    return new ReceiveWindow(ownBytes, this.#bounds, {
      free: () => this.#freeBytes,
      take: (bytes) => {
        this.#freeBytes -= bytes;
      },
    });
  }
}

/** The shared budget of a session's streams. */
interface SharedBytes {
  free(): number;
  /** @param bytes Returned to the budget if negative. */
  take(bytes: number): void;
}

/** The window of one stream. */
export class ReceiveWindow {
  /** The part that does not come from the shared budget. */
  readonly #ownBytes: number;
  readonly #bounds: WindowBounds;
  readonly #shared: SharedBytes;
  /** Total bytes of the stream: allowed, received, and read. */
  #limit: number;
  #received = 0;
  #read = 0;
  #state: 'open' | 'ended' | 'closed' = 'open';
  #takenBytes = 0;

  constructor(ownBytes: number, bounds: WindowBounds, shared: SharedBytes) {
    this.#ownBytes = ownBytes;
    this.#bounds = bounds;
    this.#shared = shared;
    this.#limit = bounds.firstBytes;
    this.#settle();
  }

  /** Data arrived. @throws QuicError `ProtocolViolation` if it exceeds the limit */
  received(bytes: number): void {
    this.#received += bytes;
    if (this.#received > this.#limit) {
      throw violation(`more than ${this.#limit} bytes of a stream`);
    }
  }

  /** Data was read. @returns the new total limit, if the peer should be told now */
  read(bytes: number): number | undefined {
    this.#read += bytes;
    this.#settle();
    if (this.#state !== 'open') return undefined;
    const { firstBytes, streamBytes } = this.#bounds;
    const part = this.#ownBytes + Math.floor((this.#shared.free() + this.#takenBytes) / 2);
    // A stream that uses its whole window at least doubles it in each round trip, as in slow start (RFC 9002 section
    // 7.3.1). One that carries little leaves the budget to the others.
    const earned = START_BYTES + 2 * this.#read;
    const window = Math.max(firstBytes, Math.min(streamBytes, part, earned));
    // Half a window at a time: rarely enough to be cheap, and often enough that a steady reader never blocks the
    // sender.
    if (this.#limit - this.#read > window / 2) return undefined;
    this.#limit = this.#read + window;
    this.#settle();
    return this.#limit;
  }

  /** The peer sends no more: only unread data remains. */
  end(): void {
    if (this.#state !== 'open') return;
    this.#state = 'ended';
    this.#settle();
  }

  /** The rest is not needed, and unread data is dropped. */
  close(): void {
    this.#state = 'closed';
    this.#settle();
  }

  /** Adjusts the stream's share of the common budget to the data that it may still hold. */
  #settle(): void {
    const end = { open: this.#limit, ended: this.#received, closed: this.#read }[this.#state];
    const bytes = Math.max(0, end - this.#read - this.#ownBytes);
    this.#shared.take(bytes - this.#takenBytes);
    this.#takenBytes = bytes;
  }
}
