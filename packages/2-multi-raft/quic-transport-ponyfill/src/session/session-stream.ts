import type { QuicError } from '../errors.js';

/** The sending half of a session's stream. Failures are `QuicError`s. */
export interface SendingHalf {
  /**
   * Resolves when more data is accepted. Data is sent in order, and the bytes may be changed after the promise has
   * resolved.
   */
  write(bytes: Uint8Array): Promise<void>;
  /** Resolves when the end was passed on. */
  end(): Promise<void>;
  /** Drops unsent data and sends the code to the peer. */
  abort(code: number): void;
  /** Resolves to the error as soon as writing has become impossible; never if the stream ends normally. */
  readonly failed: Promise<QuicError>;
}

/** The receiving half of a session's stream. Failures are `QuicError`s. */
export interface ReceivingHalf {
  /** The next data, or undefined at the end. Make one call at a time. */
  read(): Promise<Uint8Array | undefined>;
  /** Stops reading and sends the code to the peer. */
  cancel(code: number): void;
  /** As in `SendingHalf`. */
  readonly failed: Promise<QuicError>;
}

export interface SessionStream {
  readonly sending: SendingHalf;
  readonly receiving: ReceivingHalf;
}
