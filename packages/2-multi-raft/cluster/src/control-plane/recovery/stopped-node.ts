import type {
  Catalog,
  LogEngine,
  RecoveredGroup,
  SnapshotMark,
  SnapshotStore,
  StoredSnapshot,
} from '@flotilla/storage';
import { planRecovery, type RecoveryPlan } from '../../host/log/recovery.js';
import { replayCommands } from '../../host/log/replay.js';
import { restoreMachine } from '../../host/snapshot/restore-machine.js';
import type { StateMachine } from '../../host/state-machine.js';
import { finishStaged, NodeCatalog, type NodeRecord } from '../bootstrap/node-catalog.js';

/** The storage of a node that does not run, as `ClusterNode.start` takes it. The caller closes it. */
export interface StoppedNode {
  readonly catalog: Catalog;
  readonly snapshots: SnapshotStore;
  /** Opens the log. Called with 0: a node has one log. */
  readonly log: (worker: number) => LogEngine | Promise<LogEngine>;
}

/** The stored state of a stopped node. */
export interface StoredNode {
  readonly catalog: NodeCatalog;
  readonly record: NodeRecord;
  /** By group. */
  readonly logs: ReadonlyMap<number, RecoveredGroup>;
  /** The newest of each group. */
  readonly snapshots: ReadonlyMap<number, StoredSnapshot>;
}

/** Reads the stored state of a stopped node. @throws StorageCorrupt, IncompatibleVersion, StorageFailed */
export async function readStoppedNode(node: StoppedNode): Promise<StoredNode> {
  const catalog = new NodeCatalog(node.catalog);
  const record = await finishStaged(catalog, node.snapshots, await catalog.load());
  const logs = new Map<number, RecoveredGroup>();
  if (record.groups.length > 0) {
    const log = await node.log(0);
    for (const group of await log.recover()) logs.set(group.group, group);
  }
  const snapshots = new Map((await node.snapshots.list()).map((snapshot) => [snapshot.group, snapshot]));
  return { catalog, record, logs, snapshots };
}

/** A replica in the storage of a stopped node. */
export class StoredReplica {
  readonly #plan: RecoveryPlan<SnapshotMark>;
  readonly #snapshot: StoredSnapshot | undefined;

  /**
   * @param checkpoint That of a machine on disk
   * @throws StorageCorrupt where log and snapshot do not fit together
   */
  constructor(group: number, { logs, snapshots }: StoredNode, checkpoint?: SnapshotMark) {
    const snapshot = snapshots.get(group);
    this.#snapshot = snapshot !== undefined && snapshot.index > (checkpoint?.index ?? 0) ? snapshot : undefined;
    this.#plan = planRecovery(group, logs.get(group), this.#snapshot ?? checkpoint);
  }

  /** 0: the replica is empty. */
  get lastIndex(): number {
    const { entries, snapshot } = this.#plan.log;
    return entries.at(-1)?.index ?? snapshot?.index ?? 0;
  }

  get lastTerm(): number {
    const { entries, snapshot } = this.#plan.log;
    return entries.at(-1)?.term ?? snapshot?.term ?? 0;
  }

  /** The highest index that the replica knows to be committed. */
  get commitIndex(): number {
    return this.#plan.log.hardState.commit;
  }

  /** The log position after the replica's last entry, in a term that it has not seen. */
  get next(): { readonly index: number; readonly term: number } {
    return { index: this.lastIndex + 1, term: Math.max(this.#plan.log.hardState.term, this.lastTerm) + 1 };
  }

  /**
   * Brings a fresh state machine to the end of the log, beyond what is known to be committed: a majority may have had
   * these entries, and then they were acknowledged.
   *
   * @param checkpointed Gives the state as of the checkpoint
   */
  async replay(
    machine: StateMachine,
    store: SnapshotStore,
    checkpointed?: () => AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { restoreFrom, log } = this.#plan;
    const state = this.#snapshot === undefined ? restoreFrom && checkpointed?.() : store.read(this.#snapshot);
    if (state !== undefined) await restoreMachine(machine, state);
    const from = restoreFrom?.index ?? 0;
    const entries = log.entries.slice().filter(({ index }) => index > from);
    await replayCommands(machine, entries);
  }
}
