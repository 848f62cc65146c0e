import type { GroupPlacement } from '@flotilla/routing';
import { parentOf } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import type { FirstSnapshots } from '../../host/snapshot/first-snapshots.js';
import { canFork } from '../../host/split/group-splits.js';
import type { ForkedState } from '../../host/state-machine.js';
import type { ControlContext } from '../control/control-context.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { isRouted } from '../metadata/split-changes.js';
import type { ReplicaKeeper } from '../placement/replica-keeper.js';

/** Options for `ChildReplicas`. */
export interface ChildReplicasOptions extends ControlContext {
  readonly replicas: ReplicaKeeper;
  readonly firstSnapshots: FirstSnapshots;
}

/** One step of a split on this node. Idempotent. */
export type SplitTask = () => Promise<unknown>;

/** The log position of a child's first snapshot. */
const FIRST = { index: 1, term: 1 };
/** The other voters open their replicas at about the same time, so the first campaign is repeated (ms, times). */
const CAMPAIGN_PAUSE_MS = 10;
const CAMPAIGNS_MAX = 100;

/** Opens this node's replicas of groups that were split off. */
export class ChildReplicas {
  readonly #options: ChildReplicasOptions;

  constructor(options: ChildReplicasOptions) {
    this.#options = options;
  }

  /**
   * The task that opens a voter's missing replica; undefined if none is missing, or the parent must fork first. A voter
   * that missed the fork starts empty, and the child's leader sends it a snapshot.
   */
  opening(state: MetadataState, placement: GroupPlacement): SplitTask | undefined {
    const { groups, replicas } = this.#options;
    const { group: child, voters } = placement;
    const parent = parentOf(state.routing, child);
    if (parent === undefined || !voters.includes(groups.nodeId) || groups.hasGroup(child)) return undefined;
    if (repairOf(state, child) !== undefined) return undefined;
    const source = groups.set.get(parent);
    const fork = source !== undefined && canFork(source.machine) ? source.machine.heldFork : undefined;
    // After the split, the voters in the routing may differ from the founders.
    const isPending = state.splits.some((split) => split.child === child);
    if (isPending && fork?.child === child) return () => this.#found(parent, placement, fork.pin());
    if (source?.state === 'running' && !isRouted(state, { child })) return undefined;
    return () => replicas.open({ ...placement, metadataIndex: state.index }).then(() => replicas.reconcile());
  }

  async #found(parent: number, { group, incarnation, voters }: GroupPlacement, state: ForkedState): Promise<void> {
    const { groups, replicas, firstSnapshots } = this.#options;
    const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    try {
      const spec = { group, incarnation, founders: undefined };
      await replicas.found(spec, { mark: { ...FIRST, confState }, state }, firstSnapshots);
    } finally {
      state.release();
    }
    // The child may have moved on while its state was written.
    replicas.reconcile();
    if (groups.set.get(parent)?.isLeader === true) await this.#campaign(group);
  }

  /** Spares the child an election timeout. Only the parent's leader does it, so the vote is not split. */
  async #campaign(child: number): Promise<void> {
    const { groups, runtime, stopping } = this.#options;
    for (let left = CAMPAIGNS_MAX; left > 0 && groups.set.get(child)?.raw.term === FIRST.term; left--) {
      groups.campaign(child);
      await delay(runtime, CAMPAIGN_PAUSE_MS, stopping);
    }
  }
}
