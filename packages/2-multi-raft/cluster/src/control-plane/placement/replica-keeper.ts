import type { GroupPlacement } from '@flotilla/routing';
import type { HeldGroup } from '../../host/catalog/host-catalog.js';
import { nodeStops } from '../../host/errors.js';
import type { GroupSpec } from '../../host/group-set/group-set.js';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { FirstSnapshot, FoundingSteps } from '../../host/snapshot/first-snapshots.js';
import type { OpenReplica } from '../control/member-requests.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import { belongsTo } from './placement-plan.js';

/** Options for a `ReplicaKeeper`. */
export interface ReplicaKeeperOptions {
  readonly host: HostedGroups;
  readonly view: MetadataView;
  /** The replicas in the catalog at the start. */
  readonly held: readonly HeldGroup[];
  /** Makes the list durable, in one transaction. */
  readonly save: (held: readonly HeldGroup[]) => Promise<void>;
  readonly failed: (error: unknown) => void;
}

/**
 * Keeps the list of local replicas. A replica enters the catalog before its first log record, and leaves it before its
 * log is dropped. So a restart can finish whatever a crash interrupted.
 */
export class ReplicaKeeper {
  readonly #options: ReplicaKeeperOptions;
  readonly #held: Map<number, HeldGroup>;
  /** For each replica, the index of group 0 at which it was assigned to this node. */
  readonly #openedAt = new Map<number, number>();
  #tail: Promise<void> = Promise.resolve();
  #isStarted = false;
  #stopped = false;
  /** After a restart, the view may be older than the list of replicas. */
  #isViewConfirmed = false;
  /** A restart or a full disk may have prevented a drop, and the view need not change again. */
  #mayHavePendingDrop = true;

  constructor(options: ReplicaKeeperOptions) {
    this.#options = options;
    this.#held = new Map(options.held.map((group) => [group.group, group]));
    for (const { group, openedAt = 0 } of options.held) this.#openedAt.set(group, openedAt);
  }

  /**
   * Call it when the listed replicas are open. A replica that was dropped earlier would still open, and run unlisted.
   */
  start(): void {
    this.#isStarted = true;
    this.reconcile();
  }

  /** Replicas held, ascending. */
  held(): readonly HeldGroup[] {
    return [...this.#held.values()].toSorted((a, b) => a.group - b.group);
  }

  /** Opens a replica for group 0's leader, and resolves when it accepts messages. Idempotent. */
  open(replica: OpenReplica): Promise<void> {
    return this.#serially(async () => {
      const { group, incarnation, voters, learners, metadataIndex } = replica;
      this.#openedAt.set(group, Math.max(metadataIndex, this.#openedAt.get(group) ?? 0));
      const known = this.#held.get(group);
      if (known !== undefined && known.incarnation >= incarnation) return;
      if (known !== undefined) await this.#drop(group);
      const spec = { group, incarnation, founders: undefined };
      await this.#change(group, { ...spec, established: false, openedAt: metadataIndex });
      try {
        this.#options.host.addGroupAsLearner(group, voters, learners, { incarnation });
      } catch (error) {
        // The loop may still be starting. The retry must not find the replica listed as open.
        this.#held.delete(group);
        throw error;
      }
    });
  }

  /**
   * Opens a replica from its first snapshot, unless it has a log. A restart drops a snapshot that the catalog does not
   * list, and opens one that it lists.
   */
  found(spec: GroupSpec, first: FirstSnapshot, disk: FoundingSteps): Promise<void> {
    return this.#serially(async () => {
      if (this.#held.has(spec.group)) return disk.fill(spec, first);
      const stored = await disk.write(spec.group, first);
      await this.#change(spec.group, { ...spec, established: false });
      await disk.open(spec, stored, first.state);
    });
  }

  /** Lists a replica whose snapshot is on the disk, unless it is listed. The caller opens it. */
  list(spec: GroupSpec): Promise<void> {
    return this.#serially(async () => {
      if (!this.#held.has(spec.group)) await this.#change(spec.group, { ...spec, established: false });
    });
  }

  /** Records that a replica's log is not empty. */
  established(group: number): void {
    const known = this.#held.get(group);
    if (known === undefined || known.established) return;
    this.#inBackground(async () => {
      const held = this.#held.get(group);
      if (held !== undefined && !held.established) await this.#change(group, { ...held, established: true });
    });
  }

  /** Drops the replicas that the current metadata no longer assigns to this node. */
  reconcile(): void {
    // Dropping a log because of stale metadata could break the promises that the replica made.
    if (!this.#isStarted || !this.#isViewConfirmed) return;
    for (const group of this.#held.keys()) {
      if (this.#isUnassigned(group))
        this.#inBackground(() => (this.#isUnassigned(group) ? this.#drop(group) : Promise.resolve()));
    }
  }

  /** Call it when the view is known to be up to date. Cheap. */
  viewConfirmed(): void {
    this.#isViewConfirmed = true;
    if (!this.#mayHavePendingDrop || this.#stopped) return;
    this.#mayHavePendingDrop = false;
    this.reconcile();
  }

  stop(): Promise<void> {
    this.#stopped = true;
    return this.#tail;
  }

  #isUnassigned(group: number): boolean {
    const { state } = this.#options.view;
    if (!this.#held.has(group) || state.index <= (this.#openedAt.get(group) ?? 0)) return false;
    return !belongsTo(state, group, this.#options.host.nodeId);
  }

  async #drop(group: number): Promise<void> {
    await this.#options.host.prepareRemoval(group);
    await this.#change(group, undefined);
    this.#openedAt.delete(group);
    await this.#options.host.removeGroup(group);
  }

  async #change(group: number, value: HeldGroup | undefined): Promise<void> {
    const before = this.#held.get(group);
    if (value === undefined) this.#held.delete(group);
    else this.#held.set(group, value);
    try {
      await this.#options.save(this.held());
    } catch (error) {
      if (before === undefined) this.#held.delete(group);
      else this.#held.set(group, before);
      throw error;
    }
  }

  #inBackground(work: () => Promise<void>): void {
    this.#serially(work).catch((error: unknown) => {
      this.#mayHavePendingDrop = true;
      if (!this.#stopped) this.#options.failed(error);
    });
  }

  #serially(work: () => Promise<void>): Promise<void> {
    const done = this.#tail.then(() => {
      if (this.#stopped) throw nodeStops();
      return work();
    });
    // The caller of this work gets the error; it must not fail the next one.
    this.#tail = done.catch(() => undefined);
    return done;
  }
}

/**
 * Whether a replica may answer vote requests. A node can leave a group, drop its log, and return under the same id. A
 * candidate that missed all this still counts it as a voter, and could win with the vote of its empty log. So a
 * non-voter stays silent until its log reaches the last reported membership change, which covers all its earlier
 * promises. A learner whose promotion is not reported yet has caught up, and does vote.
 */
export function mayVote(reported: GroupPlacement | undefined, node: number, lastIndex: number): boolean {
  return reported === undefined || reported.voters.includes(node) || lastIndex >= reported.confIndex;
}
