import { NO_DEADLINE } from '../protocol/lease-operation.js';

/** Memory that a lease takes beside its keys, in bytes; an estimate for Node 24. */
export const LEASE_BYTES = 280;
/**
 * Memory that the first key of a lease takes, beside the key itself, in bytes; measured on Node 24. Further keys take
 * less.
 */
export const ATTACHMENT_BYTES = 115;

/**
 * A lease of a group. Its name, time to live, deadline and keys are replicated. The other fields are known only to the
 * leader, and are never part of the state.
 */
export class Lease {
  readonly keyspace: number;
  readonly id: number;
  readonly ttlMs: number;
  /** When it ends, in the group's time. Only `LeaseTable` changes it. */
  deadline: number = NO_DEADLINE;
  /** Composite keys that are attached; undefined: none ever was. */
  keys: Set<string> | undefined;

  /** When this node, as leader, granted it or last kept it alive, in its running time. */
  renewedAt: number = -Infinity;
  /** Whether this node has kept it alive. */
  wasKeptAlive: boolean = false;
  /** The term in which this node, as leader, decided that its time is over; 0: in none. */
  endedInTerm: number = 0;
  /** Neighbours in its `RenewalOrder`, while it has no deadline. */
  before: Lease | undefined;
  after: Lease | undefined;

  constructor(keyspace: number, id: number, ttlMs: number) {
    this.keyspace = keyspace;
    this.id = id;
    this.ttlMs = ttlMs;
    this.keys = undefined;
    this.before = undefined;
    this.after = undefined;
  }
}
