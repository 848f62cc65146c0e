import { toFlotillaError } from '@flotilla/errors/internal';
import { type GroupPlacement, parentOf } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import { isEmpty } from '../../host/snapshot/first-snapshots.js';
import { onlyVoters } from '../../host/snapshot/staged-snapshot.js';
import { knowsSplits } from '../../host/split/group-splits.js';
import { encodeSplitCommand } from '../../host/split/split-command.js';
import type { ForkedState } from '../../host/state-machine.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { ClusterEvent } from '../events/cluster-event.js';
import type { SplitEntry } from '../metadata/metadata-entry.js';
import type { MetadataState, PendingSplit } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { isRouted } from '../metadata/split-changes.js';
import type { ReplicaCommands } from '../placement/replica-commands.js';
import { type CopyReport, type DiskSteps, diskForksOf, type SplitContext, type SplitFailure } from './disk-forks.js';
import { CopyRequests } from './copy-requests.js';
import { SplitPreparation } from './split-preparation.js';

/** Options for a `SplitDriver`. */
export interface SplitDriverOptions extends SplitContext {
  readonly commands: Pick<ReplicaCommands, 'catchUp'>;
}

/** What one node knows of the splits on disk. */
export interface DiskSplitReport {
  readonly copies: readonly CopyReport[];
  /** Of the splits that this node has prepared. */
  readonly refusals: readonly SplitFailure[];
  readonly failedDeletions: readonly SplitFailure[];
}

/** One step of a split on this node. Idempotent. */
type SplitTask = () => Promise<unknown>;

/** The log position of a child's first snapshot. */
const FIRST = { index: 1, term: 1 };
/** The other voters open their replicas at about the same time, so the first campaign is repeated (ms, times). */
const CAMPAIGN_PAUSE_MS = 10;
const CAMPAIGNS_MAX = 100;
/** Wait before a step is retried (ms). */
const RETRY_MS = 200;

/**
 * Does this node's part of the splits that group 0 has begun. Each step follows from replicated state, so a split
 * continues after any crash.
 *
 * 1. Each voter prepares the child's state in the background, while the parent still serves the vShards.
 * 2. The parent's leader proposes `fork`. From that entry on, the parent refuses the vShards and holds their state.
 * 3. Each voter writes that state as the child's first snapshot, and opens the child.
 * 4. The child's leader confirms that it has a quorum, and has group 0 route the vShards to the child.
 * 5. The parent's leader proposes `release`, and has group 0 end the split.
 *
 * `DiskSplits` adds to these steps if the data is on disk.
 */
export class SplitDriver {
  readonly preparation: SplitPreparation;
  readonly #options: SplitDriverOptions;
  readonly #requests: CopyRequests;
  /** Children whose state this node has prepared. */
  readonly #prepared = new Set<number>();
  #disk: DiskSteps | undefined;

  constructor(options: SplitDriverOptions) {
    this.#options = options;
    this.#requests = new CopyRequests(options, (wanted) => this.#diskStepsOf(wanted.parent)?.copy(wanted));
    this.preparation = new SplitPreparation(options, this.#requests);
  }

  diskReport(): DiskSplitReport {
    return {
      copies: this.#disk?.copyReports() ?? [],
      refusals: this.preparation.refusals(),
      failedDeletions: this.#disk?.failedDeletions() ?? [],
    };
  }

  /** Undefined unless this node has a replica of the group, whose data is on disk. */
  #diskStepsOf(group: number): DiskSteps | undefined {
    const forks = diskForksOf(this.#options.groups.set.get(group)?.machine);
    return forks && (this.#disk ??= new forks.Steps(this.#options, this.#requests));
  }

  reconcile(pass: Pass): void {
    const { metadata, onEvent } = this.#options;
    for (const change of pass.changes) {
      if (change.kind === 'metadata') for (const event of splitEvents(change.state, change.previous)) onEvent(event);
    }
    const { state } = metadata;
    for (const placement of state.routing.groups.values()) {
      this.#attempt(pass, 'open', placement.group, this.#opening(state, placement));
    }
    this.#disk?.reconcile(pass);
    for (const split of state.splits) {
      const { parent, child } = split;
      pass.runOnApply(parent);
      this.#attempt(pass, 'prepare', parent, this.#preparation(state, split));
      if (!pass.isRunning(`prepare ${parent}`)) this.#advanceParent(pass, state, split);
      this.#attempt(pass, 'route', child, this.#childStep(state, split));
    }
  }

  #preparation({ routing }: MetadataState, split: PendingSplit): SplitTask | undefined {
    const { groups, commands, firstSnapshots, stopping } = this.#options;
    const { parent, child } = split;
    const group = groups.set.get(parent);
    const founders = routing.groups.get(child)?.voters ?? [];
    const isFounder = founders.includes(groups.nodeId);
    if (!isFounder || group === undefined || groups.hasGroup(child) || this.#prepared.has(child)) return undefined;
    return async () => {
      // A failed preparation is not retried: the fork works without it.
      this.#prepared.add(child);
      // A voter that still restores the parent would miss the fork, and need the child's snapshot too. The wait is
      // limited.
      await Promise.allSettled(founders.map((node) => commands.catchUp(node, parent, { signal: stopping })));
      await firstSnapshots.prepare(() => group.state === 'running' && group.machine.prepareFork?.(split) === true);
    };
  }

  #advanceParent(pass: Pass, state: MetadataState, split: PendingSplit): void {
    const { groups } = this.#options;
    const { parent, child } = split;
    const group = groups.set.get(parent);
    if (group?.isLeader !== true || !knowsSplits(group.machine)) return;
    const disk = this.#diskStepsOf(parent);
    if (!group.machine.splits.hasChild(child)) {
      this.#attempt(pass, 'fork', parent, async () => {
        if (disk !== undefined) await disk.untilCopied(split);
        await groups.proposeToGroup(parent, encodeSplitCommand({ kind: 'fork', split }));
      });
    } else if (isRouted(state, split)) {
      this.#attempt(pass, 'release', parent, async () => {
        if (disk !== undefined) await disk.untilFounded(split);
        await groups.proposeToGroup(parent, encodeSplitCommand({ kind: 'release', child }));
        await this.#report({ kind: 'split-end', child });
      });
    }
  }

  /**
   * The task that opens a voter's missing replica; undefined if none is missing, or the parent must fork first.
   *
   * A voter that has missed the fork starts empty, and the child's leader sends it a snapshot. But if the parent had
   * stopped, all voters have missed the fork, and the child has no leader. So a replica that is still empty takes its
   * state from the fork when the parent applies that.
   *
   * On disk, an empty replica would occupy the folder of the copy. So it opens only once a quorum has the child.
   */
  #opening(state: MetadataState, placement: GroupPlacement): SplitTask | undefined {
    const { groups, replicas } = this.#options;
    const { group: child, voters } = placement;
    const parent = parentOf(state.routing, child);
    if (parent === undefined) return undefined;
    const disk = this.#diskStepsOf(parent);
    if (!voters.includes(groups.nodeId)) return undefined;
    const replica = groups.set.get(child);
    if (replica !== undefined && (disk !== undefined || !isEmpty(replica))) return undefined;
    if (repairOf(state, child) !== undefined) return undefined;
    const source = groups.set.get(parent);
    const fork = source !== undefined && knowsSplits(source.machine) ? source.machine.heldFork : undefined;
    // After the split, the voters in the routing may differ from the founders.
    const isPending = state.splits.some((split) => split.child === child);
    if (isPending && fork?.child === child) return () => this.#found(parent, placement, fork.pin());
    if (replica !== undefined) return undefined;
    const awaitsFork = isRouted(state, { child })
      ? isPending && disk?.hasCopy(child) === true
      : source?.state === 'running' || disk !== undefined;
    if (awaitsFork) return undefined;
    return () => replicas.open({ ...placement, metadataIndex: state.index }).then(() => replicas.reconcile());
  }

  async #found(parent: number, { group, incarnation, voters }: GroupPlacement, state: ForkedState): Promise<void> {
    const { groups, replicas, firstSnapshots } = this.#options;
    try {
      const spec = { group, incarnation, founders: undefined };
      const first = { mark: { ...FIRST, confState: onlyVoters(voters) }, state };
      await (this.#diskStepsOf(parent)?.found(spec, first) ?? replicas.found(spec, first, firstSnapshots));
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

  #childStep(state: MetadataState, { child }: PendingSplit): SplitTask | undefined {
    const { groups } = this.#options;
    if (isRouted(state, { child }) || groups.set.get(child)?.isLeader !== true) return undefined;
    return async () => {
      // A read index needs a committed entry of the leader's term, so a quorum has the snapshot before it.
      await groups.readIndex(child);
      await this.#report({ kind: 'split-route', child });
    };
  }

  #report(entry: SplitEntry): Promise<unknown> {
    return this.#options.metadata.propose(entry, { signal: this.#options.stopping });
  }

  #attempt(pass: Pass, name: string, group: number, step: SplitTask | undefined): void {
    if (step === undefined) return;
    const { stopping, onEvent } = this.#options;
    pass.attempt(`${name} ${group}`, RETRY_MS, () =>
      step().catch((error: unknown) => {
        if (!stopping.aborted) onEvent({ name: 'split.deferred', group, error: toFlotillaError(error).message });
        throw error;
      }),
    );
  }
}

/** The splits that began or ended between two states. */
function splitEvents(state: MetadataState, previous: MetadataState): ClusterEvent[] {
  return [...onlyIn(previous, state, 'split.ended'), ...onlyIn(state, previous, 'split.begun')];
}

function onlyIn(state: MetadataState, other: MetadataState, name: 'split.begun' | 'split.ended'): ClusterEvent[] {
  return state.splits
    .filter(({ child }) => !other.splits.some((split) => split.child === child))
    .map(({ parent, child, vshards }) => ({ name, group: parent, child, vshards: vshards.length }));
}
