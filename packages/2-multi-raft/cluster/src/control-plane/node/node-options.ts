import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Catalog, LogEngine, MachineFolders, NodeStorage, SnapshotStore } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import { closeAll } from '../../host/async/waits.js';
import { argumentError } from '../../host/errors.js';
import type { GroupObserver, GroupTraceSink } from '../../host/group/group-observer.js';
import type { StateMachine } from '../../host/state-machine.js';
import type { ClusterNodeConfig } from '../config/cluster-config.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import type { ReplaceRebalancerParts } from '../rebalancer/rebalancer-parts.js';
import type { ProgramNeeds } from './program-needs.js';

/** Options for a ClusterNode. `stop` closes the storage and the transports given here. */
export interface ClusterNodeOptions {
  readonly config: ClusterNodeConfig;
  /** Transports for the schemes of the addresses. */
  readonly transports: readonly Transport[];
  /** Log, snapshots and catalog of this node alone. */
  readonly storage?: NodeStorage;
  /** Instead of `storage`, with `snapshots` and `catalog`: opens the log engine. Called with 0. */
  readonly log?: (worker: number) => LogEngine | Promise<LogEngine>;
  /** Instead of `storage`, with `log` and `catalog`. */
  readonly snapshots?: SnapshotStore;
  /** Instead of `storage`, with `log` and `snapshots`. */
  readonly catalog?: Catalog;
  /** Clock, timers and randomness (default: those of the machine). */
  readonly runtime?: Runtime;
  /** Makes an empty state machine for a data group; called each time the group is opened. */
  readonly stateMachine: (group: number) => StateMachine;
  /**
   * Makes an empty state machine for the user commands of group 0 (`metadata.propose`); called each time group 0 is
   * opened. Without it their result is empty.
   */
  readonly metadataStateMachine?: () => StateMachine;
  /**
   * SHA-256 of the SubjectPublicKeyInfo of this node's certificate, 32 bytes; peers accept later connections only with
   * the same key.
   */
  readonly spkiPin?: Uint8Array;
  /** Instead of `spkiPin`, if the transports identify peers by SPIFFE ids: that of this node. Group 0 records it. */
  readonly spiffeId?: string;
  /** Replaces parts of the rebalancer: the load provider, the election gate or the dispatcher. */
  readonly rebalancerParts?: ReplaceRebalancerParts;
  /** Gets all events. Without it, a group that stops is reported on the console. */
  readonly onEvent?: ClusterEventListener;
  /** Observe all groups from the moment they open. */
  readonly observers?: readonly GroupObserver[];
  /** Receives the trace events of all groups, for tests and tools. */
  readonly trace?: GroupTraceSink;
  /** @internal */
  readonly programNeeds?: ProgramNeeds | undefined;
  /** @internal Keeps a removal from revoking this node's key. */
  readonly rejoinsAfterRemoval?: boolean | undefined;
}

/** The options of a node with defaults, and with its storage as log, snapshots and catalog. */
export interface ResolvedNodeOptions extends Omit<ClusterNodeOptions, 'storage'> {
  readonly log: (worker: number) => LogEngine | Promise<LogEngine>;
  readonly snapshots: SnapshotStore;
  readonly catalog: Catalog;
  readonly machineFolders?: MachineFolders | undefined;
  readonly runtime: Runtime;
  /** Closes storage and transports. @param opened the log, if `log` opened it */
  close(opened?: LogEngine): Promise<void>;
}

/** @throws InvalidArgument unless storage is given once: as `storage`, or as `log`, `snapshots` and `catalog` */
export function resolveNodeOptions({ storage, ...options }: ClusterNodeOptions): ResolvedNodeOptions {
  const { log, snapshots, catalog, transports, runtime = systemRuntime } = options;
  if (storage !== undefined && log === undefined && snapshots === undefined && catalog === undefined) {
    const parts = {
      log: (worker: number) => storage.log(worker),
      snapshots: storage.snapshots,
      catalog: storage.catalog,
      machineFolders: storage.machineFolders,
    };
    return { ...options, ...parts, runtime, close: () => closeAll([storage, ...transports]) };
  }
  if (storage === undefined && log !== undefined && snapshots !== undefined && catalog !== undefined) {
    const close = (opened?: LogEngine): Promise<void> =>
      closeAll([...(opened === undefined ? [] : [opened]), snapshots, catalog, ...transports]);
    return { ...options, log, snapshots, catalog, runtime, close };
  }
  throw argumentError('storage', 'give either storage, or log, snapshots and catalog');
}
