import { type Command, NO_DEADLINE, NOBODY, type Operation } from '@flotilla/protocol/internal';

/** Memory of a lease without its keys, in bytes; an estimate for Node 24. */
export const LEASE_BYTES = 280;
/**
 * Memory that the first key of a lease takes, beside the key itself, in bytes; measured on Node 24. Further keys take
 * less.
 */
export const ATTACHMENT_BYTES = 115;

/**
 * A postponed deadline is at least this much later than a keep-alive at the time of its checkpoint would make it, in
 * ms. Rounding makes any other at most 2 ms later, so all replicas can tell the two apart.
 */
export const POSTPONED_MS_MIN = 3;
/** The deadline of a longer lease is never postponed (ms). */
export const POSTPONED_TTL_MS_MAX = 300_000;

/**
 * A lease of a group. Its name, owner, time to live, deadline and keys are replicated. The other fields are known only
 * to the leader, and are never part of the state.
 */
export class Lease {
  readonly keyspace: number;
  readonly id: number;
  readonly ttlMs: number;
  /** See `Command.owner`. Undefined if it was granted without a token. */
  readonly owner: string | undefined;
  /** When it ends, in the group's time. Only `LeaseTable` changes it. */
  deadline: number = NO_DEADLINE;
  /**
   * False if its deadline has been postponed, or may have been: snapshots do not tell. Only `LeaseTable` changes it.
   */
  mayBePostponed: boolean = true;
  /** The checkpoint that has set its deadline, and when this replica applied that. Snapshots do not tell. */
  loggedWith: { readonly timeMs: number; readonly moment: Pick<GroupTime, 'appliedAt'> } | undefined = undefined;
  /** Composite keys that are attached; undefined: none ever was. */
  keys: Set<string> | undefined;

  /** When this node, as leader, granted it or last kept it alive, in its running time. */
  renewedAt: number = -Infinity;
  /** Whether this node has kept it alive. */
  wasKeptAlive: boolean = false;
  /** The term in which this node, as leader, found the lease expired; 0: never. */
  endedInTerm: number = 0;
  /** Neighbours in its `RenewalOrder`, while it has no deadline. */
  before: Lease | undefined;
  after: Lease | undefined;
  /** Its place in the heap of deadlines, while it has one. */
  slot: number = -1;

  constructor(keyspace: number, id: number, ttlMs: number, owner?: string) {
    this.owner = owner;
    this.keyspace = keyspace;
    this.id = id;
    this.ttlMs = ttlMs;
  }

  /** Whether the commands of an owner can see this lease. Those without an owner see all. */
  isOpenTo(owner: string | undefined): boolean {
    return owner === undefined || this.owner === owner || this.owner === NOBODY;
  }
}

/** A time to live, rounded up to three significant digits. Logged grants without `isExact` get this time. */
export function roundedTtl(ttlMs: number): number {
  let unit = 1;
  while (ttlMs >= 1_000 * unit) unit *= 10;
  return Math.ceil(ttlMs / unit) * unit;
}

/**
 * The command with grants that are not rounded: rounding makes a year 18 hours longer. Undefined if that makes no
 * difference. The leader decides this, because clients do not know the cluster level.
 */
export function withExactTtl(command: Command): Command | undefined {
  const { operation } = command;
  if (operation.kind !== 'leaseGrant' && operation.kind !== 'txn') return undefined;
  return isRounded(operation) ? { ...command, operation: exact(operation) } : undefined;
}

/** Whether a command has parts that only the leader may write: its time or quota, a checkpoint, or an exact grant. */
export function isLeadersOwn({ operation, time, fullQuota }: Command): boolean {
  return (time ?? fullQuota) !== undefined || operation.kind === 'leaseCheckpoint' || hasExactGrant(operation);
}

function hasExactGrant(operation: Command['operation']): boolean {
  if (operation.kind === 'txn') return operation.success.some(hasExactGrant) || operation.failure.some(hasExactGrant);
  return operation.kind === 'leaseGrant' && operation.isExact === true;
}

function isRounded(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.success.some(isRounded) || operation.failure.some(isRounded);
  return operation.kind === 'leaseGrant' && roundedTtl(operation.ttlMs) !== operation.ttlMs;
}

function exact(operation: Operation): Operation {
  if (operation.kind === 'leaseGrant') return { ...operation, isExact: true };
  if (operation.kind !== 'txn') return operation;
  return { ...operation, success: operation.success.map(exact), failure: operation.failure.map(exact) };
}

/**
 * The replicated clock of a group, in ms. Checkpoints and writes with a time to live set it, and between them each
 * replica advances it with its own monotonic clock. No wall clock is read, and no two nodes compare their clocks.
 *
 * A replica applies a checkpoint after the leader has read its time, so no replica is ahead of the leader. The group's
 * time therefore never runs faster than real time, even across leader changes.
 */
export interface GroupTime {
  /** The time in the last checkpoint; 0: there was none. */
  readonly loggedMs: number;
  /** When this replica applied that checkpoint, in its running time. Not replicated; the endpoint sets it. */
  appliedAt?: number;
}

/** The group's time, as far as this replica can prove it. @param now - The running time of this node */
export function groupTimeAt({ loggedMs, appliedAt }: GroupTime, now: number): number {
  return Math.max(1, loggedMs + now - (appliedAt ?? now));
}
