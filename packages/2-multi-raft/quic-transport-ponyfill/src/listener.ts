import type { CloseInfo, PeerAddress, QuicSession } from './session.js';

/** A listening port. Iterate it to get sessions that are `ready`; the iteration ends when the listener is closed. */
export interface QuicListener extends AsyncIterable<QuicSession>, AsyncDisposable {
  readonly address: PeerAddress;
  /**
   * Whether bytes for a session that has just ended can reach a client that has just come. That is so for the native
   * library without its relay: outside Linux, and on Deno with narrow permissions.
   */
  readonly mayMisdeliver?: boolean;
  /**
   * Asks all sessions to end soon: `draining` resolves on their other sides. New connections are still accepted;
   * existing HTTP/3 connections accept no more sessions (GOAWAY, RFC 9114 section 5.2).
   */
  drain(): void;
  /**
   * Closes the port and all sessions with this code and reason. Resolves when the port is free. Can be called again.
   */
  close(info?: Partial<CloseInfo>): Promise<void>;
}
