import type { NativeSession } from '../native/native-session.js';
import type { CloseInfo } from '../session.js';
import type { Ending } from './ending.js';
import type { ReceivingHalf, SendingHalf, SessionStream } from './session-stream.js';

/** The implementation below the W3C interface, with or without frames. */
export interface SessionCore {
  readonly native: NativeSession;
  /**
   * Exchanges hellos.
   *
   * @returns the peer's proven certificate (DER), if any
   * @throws QuicError, or the signal's reason, after closing the connection
   */
  start(signal: AbortSignal): Promise<Uint8Array | undefined>;
  /** Waits while the peer allows no more streams. @throws the session's error, the signal's reason */
  openBidirectional(signal: AbortSignal | undefined): Promise<SessionStream>;
  openUnidirectional(signal: AbortSignal | undefined): Promise<SendingHalf>;
  /** The peer's next stream, or undefined after the session has ended. Make one call at a time. */
  acceptBidirectional(): Promise<SessionStream | undefined>;
  acceptUnidirectional(): Promise<ReceivingHalf | undefined>;
  /** The next datagram, or undefined after the session has ended. Make one call at a time. */
  receiveDatagram(): Promise<Uint8Array | undefined>;
  /** Asks the peer to open no more streams. */
  drain(): void;
  /** Resolves when the peer asks for that. */
  readonly draining: Promise<void>;
  /** Closes the session immediately on this side and notifies the peer. */
  close(info: CloseInfo): void;
  /** Resolves when the session has ended in any way. */
  readonly ended: Promise<Ending>;
  /** Resolves when its connection has ended too. */
  readonly gone: Promise<void>;
}
