import { vshardOfKey } from '@flotilla/routing';
import type {
  CommandAnswer,
  Consistency,
  KeyValue,
  LeaseGrantOperation,
  Operation,
  RangeOperation,
  TxnAnswer,
} from '@flotilla/kv/protocol';
import { groupOfKeyspace, leaseOfVshard, vshardOfLease } from '@flotilla/kv/internal/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import { type Caller, type Destination, groupWide } from '../data/call.js';
import type { CallOptions } from '../data/requests.js';
import { wrongAnswerKind } from '../data/answers.js';
import { acrossSplits, wholeGroup } from '../data/spread.js';
import type { LeaseInfo } from './lease-api.js';

export interface LeaseCallsOptions {
  readonly caller: Caller;
  readonly view: ClusterView;
  readonly runtime: Runtime;
}

/** The result of a transaction, and its revision. */
export interface LeasedTxn {
  readonly revision: number;
  readonly answer: TxnAnswer;
}

/** Keys, and the revision at which they were read. */
export interface LeasedRange {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
}

/** The answer to a keep-alive. */
export interface KeptAlive {
  readonly revision: number;
  /** The time to live of each lease; 0: it has ended. */
  readonly ttlMs: readonly number[];
}

/** Single requests about leases. */
export class LeaseCalls {
  readonly #caller: Caller;
  readonly #view: ClusterView;
  readonly #runtime: Runtime;

  constructor({ caller, view, runtime }: LeaseCallsOptions) {
    this.#caller = caller;
    this.#view = view;
    this.#runtime = runtime;
  }

  /** A new id for a lease to which `key` can be attached. */
  newId(keyspace: number, key: Uint8Array): number {
    return leaseOfVshard(keyspace === 0 ? vshardOfKey(key) : 0, this.#runtime.random());
  }

  /** Grants a lease and resolves to its time to live. */
  grant(keyspace: number, lease: number, ttlMs: number, options?: CallOptions): Promise<number> {
    const operation: LeaseGrantOperation = { kind: 'leaseGrant', lease, ttlMs };
    const to = destinationOf(keyspace, lease);
    return this.#caller.write('granting a lease', { keyspace, operation }, to, options, ({ answer }) => {
      if (answer.kind !== 'leaseGrant') throw wrongAnswerKind(answer, 'grant');
      return answer.ttlMs;
    });
  }

  /** Runs a transaction on keys of the lease's vShard. */
  txn(
    operation: Extract<Operation, { readonly kind: 'txn' }>,
    keyspace: number,
    lease: number,
    options?: CallOptions,
  ): Promise<LeasedTxn> {
    const to = destinationOf(keyspace, lease);
    return this.#caller.write('a transaction', { keyspace, operation }, to, options, ({ revision, answer }) => {
      if (answer.kind !== 'txn') throw wrongAnswerKind(answer, 'txn');
      return { revision, answer };
    });
  }

  /**
   * Reads keys of the lease's vShard as of revision `since` or later; Infinity: as of now. The leader's own state is
   * nearly always as new as `since`, which saves the round trip to a quorum.
   */
  async range(
    operation: RangeOperation,
    { keyspace, id }: { readonly keyspace: number; readonly id: number },
    since: number,
    options: CallOptions,
  ): Promise<LeasedRange> {
    const near = this.#view.leaderLink(this.groupOf(keyspace, id) ?? 0)?.nodeId ?? 0;
    const to = { ...destinationOf(keyspace, id), near };
    const read = (consistency: Consistency): Promise<LeasedRange> =>
      this.#caller.read('range', { keyspace, operation }, to, consistency, options, ({ revision, answer }) => {
        if (answer.kind !== 'range') throw wrongAnswerKind(answer, 'range');
        return { revision, kvs: answer.kvs };
      });
    if (since === Infinity) return read('linearizable');
    const local = await read('stale');
    return local.revision >= since ? local : read('linearizable');
  }

  /** Ends a lease. Rejects with LeaseExpired if it has ended. */
  revoke(keyspace: number, lease: number, options?: CallOptions): Promise<void> {
    const command = { keyspace, operation: { kind: 'leaseRevoke', lease } } as const;
    return this.#caller.write('revoking a lease', command, destinationOf(keyspace, lease), options, () => undefined);
  }

  /** The group that holds a lease; undefined if that is not known now. */
  groupOf(keyspace: number, lease: number): number | undefined {
    return groupOfKeyspace(keyspace) ?? this.#view.groupOf(vshardOfLease(lease));
  }

  /** Keeps leases of one group alive. */
  keepAlive(keyspace: number, leases: readonly number[], options?: CallOptions): Promise<KeptAlive> {
    const command = { keyspace, operation: { kind: 'leaseKeepAlive', leases } } as const;
    const read = ({ revision, answer }: CommandAnswer): KeptAlive => {
      if (answer.kind !== 'leaseKeepAlive') throw wrongAnswerKind(answer, 'keep-alive');
      return { revision, ttlMs: answer.ttlMs };
    };
    // One lease follows its vShard through a split. A batch fails with WrongOwner, and the caller regroups it.
    const [first = 0] = leases;
    const group = keyspace === 0 && leases.length > 1 ? this.groupOf(keyspace, first) : undefined;
    const to = group === undefined ? destinationOf(keyspace, first) : wholeGroup(this.#view, group);
    return this.#caller.read('keeping leases alive', command, to, 'linearizable', options, read);
  }

  /** Reads one lease with its keys, or all of a keyspace (`lease` 0). */
  async list(keyspace: number, lease: number, options?: CallOptions): Promise<readonly LeaseInfo[]> {
    const view = this.#view;
    const isSpread = keyspace === 0 && lease === 0;
    const places = isSpread
      ? view.dataGroups().map((group) => wholeGroup(view, group))
      : [destinationOf(keyspace, lease)];
    return (await acrossSplits(view, places, (to) => this.#list(keyspace, to, lease, options))).flat();
  }

  #list(keyspace: number, to: Destination, lease: number, options?: CallOptions): Promise<readonly LeaseInfo[]> {
    const command = { keyspace, operation: { kind: 'leaseList', lease } } as const;
    return this.#caller.read('listing leases', command, to, 'linearizable', options, ({ answer }) => {
      if (answer.kind !== 'leaseList') throw wrongAnswerKind(answer, 'list of leases');
      const { keys } = answer;
      return answer.leases.map(({ lease: id, ...state }) => ({ id, ...state, ...(lease === 0 ? {} : { keys }) }));
    });
  }
}

function destinationOf(keyspace: number, lease: number): Destination {
  const pinned = groupOfKeyspace(keyspace);
  return pinned === undefined ? { vshard: vshardOfLease(lease), group: 0 } : groupWide(pinned);
}
