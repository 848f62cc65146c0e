/** Memory that a lease takes beside its keys, in bytes; measured on Node 24. */
export const LEASE_BYTES = 235;
/**
 * Memory that the first key of a lease takes, beside the key itself, in bytes; measured on Node 24. Further keys take
 * less.
 */
export const ATTACHMENT_BYTES = 115;

/**
 * A lease of a group. Its name, time to live and keys are replicated. What only the leader knows, when it was last kept
 * alive, is beside them and never part of the state: a new leader starts again.
 */
export class Lease {
  readonly keyspace: number;
  readonly id: number;
  readonly ttlMs: number;
  /** Composite keys that are attached; undefined: none ever was. */
  keys: Set<string> | undefined;

  /** When it was granted or last kept alive, by the clock of this node, in ms. */
  renewedAt: number = 0;
  /** The term in which this node, as leader, decided that its time is over; 0: in none. */
  endedInTerm: number = 0;
  /** Neighbours among the leases with the same time to live: see `RenewalOrder`. */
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
