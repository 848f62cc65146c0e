import { isFlotillaError } from '@flotilla/errors';
import type { Consistency, LeaseGrantOperation, RangeOperation, TxnOperation } from '@flotilla/protocol';
import { GROUP_WIDE_VSHARD, groupOfKeyspace, leaseOfVshard, NOBODY, vshardOfLease } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { callTimedOut } from '../client-errors.js';
import type { ClientContext, ClusterView } from '../cluster-view/cluster-view.js';
import type { Caller } from '../data/call.js';
import { type Destination, groupWide } from '../data/destination.js';
import type { CallOptions } from '../data/requests.js';
import { groupAnswer, type GroupAnswer } from '../data/answers.js';
import { acrossSplits, wholeGroup } from '../data/spread.js';
import type { LeaseInfo } from './lease-api.js';

/** How often a holder asks whether a permit has ended that it may not revoke (ms). */
const PERMIT_POLL_MS = 250;

/** What identifies a lease. */
export interface LeaseName {
  readonly keyspace: number;
  readonly id: number;
}

/** Single requests about leases. */
export class LeaseCalls {
  readonly #caller: Caller;
  readonly #view: ClusterView;
  readonly #runtime: Runtime;

  constructor({ view, runtime }: ClientContext, caller: Caller) {
    this.#caller = caller;
    this.#view = view;
    this.#runtime = runtime;
  }

  /** A new id for a lease to which `key` can be attached, or for a lease of this vShard. */
  newId(keyspace: number, key: Uint8Array | number): number {
    const vshard = typeof key === 'number' ? key : vshardOfKey(key);
    return leaseOfVshard(keyspace === 0 ? vshard : 0, this.#runtime.random());
  }

  /** A vShard whose leases a command of keyspace 0 finds at its destination. */
  vshardAt({ vshard, group }: Destination): number {
    return vshard === GROUP_WIDE_VSHARD ? Math.max(0, this.#view.routing?.vshards.indexOf(group) ?? 0) : vshard;
  }

  /** Grants a lease and resolves to its time to live. */
  grant(keyspace: number, lease: number, ttlMs: number, options?: CallOptions): Promise<number> {
    const operation: LeaseGrantOperation = { kind: 'leaseGrant', lease, ttlMs };
    const to = destinationOf(keyspace, lease);
    return this.#caller.send(
      { mode: 'write', name: 'granting a lease', command: { keyspace, operation }, to, options },
      ({ ttlMs }) => ttlMs,
    );
  }

  /** Runs a transaction on keys of the lease's vShard. */
  txn(operation: TxnOperation, keyspace: number, lease: number, options?: CallOptions): Promise<GroupAnswer<'txn'>> {
    const to = destinationOf(keyspace, lease);
    return this.#caller.send(
      { mode: 'write', name: 'a transaction', command: { keyspace, operation }, to, options },
      groupAnswer,
    );
  }

  /**
   * Reads keys of the lease's vShard as of revision `since` or later; Infinity: as of now. The leader's own state is
   * nearly always as new as `since`, which saves the round trip to a quorum.
   */
  async range(
    operation: RangeOperation,
    { keyspace, id }: LeaseName,
    since: number,
    options: CallOptions,
  ): Promise<GroupAnswer<'range'>> {
    const near = this.#view.leaderLink(this.groupOf(keyspace, id) ?? 0)?.nodeId ?? 0;
    const to = { ...destinationOf(keyspace, id), near };
    const read = (consistency: Consistency): Promise<GroupAnswer<'range'>> =>
      this.#caller.send(
        { mode: consistency, name: 'range', command: { keyspace, operation }, to, options },
        groupAnswer,
      );
    if (since === Infinity) return read('linearizable');
    // A replica that is behind may not know the keyspace yet.
    const local = await read('stale').catch((error: unknown) =>
      isFlotillaError(error, 'KeyspaceDropped') ? undefined : Promise.reject(error),
    );
    return local !== undefined && local.revision >= since ? local : read('linearizable');
  }

  /** Ends a lease. Rejects with LeaseExpired if it has ended. */
  revoke(keyspace: number, lease: number, options?: CallOptions, owner?: string): Promise<void> {
    const command = {
      keyspace,
      operation: { kind: 'leaseRevoke', lease },
      ...(owner !== undefined && { owner }),
    } as const;
    const to = destinationOf(keyspace, lease);
    return this.#caller.send({ mode: 'write', name: 'revoking a lease', command, to, options }, () => undefined);
  }

  /** Like `revoke`, but also succeeds if the lease has ended already. */
  async end(keyspace: number, lease: number, options: CallOptions, owner?: string): Promise<void> {
    try {
      await this.revoke(keyspace, lease, options, owner);
    } catch (error) {
      // After a restore, the group of its keyspace may not exist.
      const hasNoGroup = isFlotillaError(error, 'InvalidArgument') && error.details.argument === 'keyspace';
      const isGone = isFlotillaError(error, 'LeaseExpired') || isFlotillaError(error, 'KeyspaceDropped');
      if (!isGone && !hasNoGroup) throw error;
    }
  }

  /**
   * Ends the permit of a lock's former holder. A token that has no grant in its keyspace waits until it ends by itself.
   */
  async endPermit(keyspace: number, permit: number, options: CallOptions): Promise<void> {
    for (;;) {
      try {
        // Another contender named the permit, and must not end any other lease with this client's rights.
        return await this.end(keyspace, permit, options, NOBODY);
      } catch (error) {
        if (!isFlotillaError(error, 'InvalidArgument') || error.details.argument !== 'lease') throw error;
      }
      // The timeout of a long call is the time that it has left.
      const { timeoutMs = Infinity, signal } = options;
      if (timeoutMs <= PERMIT_POLL_MS)
        throw callTimedOut("waiting for the former holder's permit", timeoutMs, 'definite');
      // The next attempt reports an abort.
      await delay(this.#runtime, PERMIT_POLL_MS, signal).catch(() => undefined);
    }
  }

  /** The group that holds a lease; undefined if that is not known now. */
  groupOf(keyspace: number, lease: number): number | undefined {
    return this.#view.groupOfKeyspace(keyspace) ?? this.#view.groupOf(vshardOfLease(lease));
  }

  /** Keeps leases of one group alive. */
  keepAlive(
    keyspace: number,
    leases: readonly number[],
    options?: CallOptions,
  ): Promise<GroupAnswer<'leaseKeepAlive'>> {
    const command = { keyspace, operation: { kind: 'leaseKeepAlive', leases } } as const;
    // One lease follows its vShard through a split. A batch fails with WrongOwner, and the caller regroups it.
    const [first = 0] = leases;
    const group = keyspace === 0 && leases.length > 1 ? this.groupOf(keyspace, first) : undefined;
    const to = group === undefined ? destinationOf(keyspace, first) : wholeGroup(this.#view, group);
    return this.#caller.send({ mode: 'linearizable', name: 'keeping leases alive', command, to, options }, groupAnswer);
  }

  /** Reads one lease with its keys, or all of a keyspace (`lease` 0). */
  async list(keyspace: number, lease: number, options?: CallOptions): Promise<readonly LeaseInfo[]> {
    const view = this.#view;
    const isSpread = keyspace === 0 && lease === 0;
    const places = isSpread
      ? view.dataGroups().map((group) => wholeGroup(view, group))
      : [destinationOf(keyspace, lease)];
    const command = { keyspace, operation: { kind: 'leaseList', lease } } as const;
    const answers = await acrossSplits(view, places, (to) =>
      this.#caller.send({ mode: 'linearizable', name: 'listing leases', command, to, options }, (answer) => answer),
    );
    return answers.flatMap(({ leases, keys }) =>
      leases.map(({ lease: id, ...state }) => ({ id, ...state, ...(lease === 0 ? {} : { keys }) })),
    );
  }
}

function destinationOf(keyspace: number, lease: number): Destination {
  const pinned = groupOfKeyspace(keyspace);
  return pinned === undefined ? { vshard: vshardOfLease(lease), group: 0 } : groupWide(pinned);
}
