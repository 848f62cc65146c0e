import type { Command } from '@flotilla/protocol';
import type { SharedSession } from '../request/pending-request.js';
import type { Destination } from './destination.js';
import type { PrincipalGate } from './principal-gate.js';

/**
 * Finds the session of a write, if it must be applied once. It is asked each time that the write is about to be sent.
 */
export type SessionClaim = (command: Command, to: Destination) => Promise<SharedSession | undefined>;

/** Somebody for whom a client acts, such as the sender of an HTTP request. */
export interface Principal {
  /** Sees every command and watch. Undefined: the principal has all rights of the client. */
  readonly gate: PrincipalGate | undefined;
  /** Only for a principal that makes one write. */
  readonly claim?: SessionClaim | undefined;
}
