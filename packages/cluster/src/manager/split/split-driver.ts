import { toFlotillaError } from '@flotilla/errors';
import { parentOf } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { MetadataAuthority } from '../metadata/metadata-group.js';
import type { ReplicaCommands } from '../placement/replica-commands.js';
import type { ClusterView } from '../metadata/cluster-view.js';
import type { MetadataState, PendingSplit } from '../metadata/metadata-state.js';
import { isRouted, isSplitting, type SplitEntry } from '../metadata/split-changes.js';
import { canFork } from '../../host/session/session-state-machine.js';
import { encodeSplitCommand } from '../../host/split/split-command.js';
import { ChildReplicas, type ChildReplicasOptions, type SplitStep } from './child-replicas.js';
import { type SplitEvent, splitEvents } from './split-event.js';

/** Options for a `SplitDriver`. */
export interface SplitDriverOptions extends ChildReplicasOptions {
  readonly view: ClusterView;
  readonly metadata: MetadataAuthority;
  readonly commands: Pick<ReplicaCommands, 'catchUp'>;
  readonly onEvent: (event: SplitEvent) => void;
}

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
 */
export class SplitDriver {
  readonly #options: SplitDriverOptions;
  readonly #children: ChildReplicas;
  /** Groups with a step in flight. */
  readonly #busy = new Set<number>();
  /** Children whose state this node has prepared. */
  readonly #prepared = new Set<number>();
  #isScheduled = false;

  constructor(options: SplitDriverOptions) {
    this.#options = options;
    this.#children = new ChildReplicas(options);
  }

  /** Call it when the groups of this node are open. */
  start(): void {
    const { view, groups, onEvent } = this.#options;
    const moved = (group: number): void => {
      if (isSplitting(view.state, group)) this.#kick();
    };
    groups.observe({ appliedTo: moved, groupStopped: moved, leaderChanged: ({ group }) => moved(group) });
    view.watch((state, previous) => {
      for (const event of splitEvents(state, previous)) onEvent(event);
      const { routing } = state;
      if ([...routing.groups.keys()].some((group) => parentOf(routing, group) !== undefined)) this.#kick();
    });
    this.#look();
  }

  #kick(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.runtime.nextTurn(() => {
      this.#isScheduled = false;
      this.#look();
    });
  }

  #look(): void {
    const { view, stopping } = this.#options;
    if (stopping.aborted) return;
    const { state } = view;
    for (const placement of state.routing.groups.values()) {
      this.#begin(placement.group, this.#children.opening(state, placement));
    }
    for (const split of state.splits) {
      this.#begin(split.parent, this.#preparation(state, split) ?? this.#parentStep(state, split));
      this.#begin(split.child, this.#childStep(state, split));
    }
  }

  #preparation({ routing }: MetadataState, split: PendingSplit): SplitStep | undefined {
    const { groups, commands, firstSnapshots, stopping } = this.#options;
    const { parent, child } = split;
    const group = groups.set.get(parent);
    const founders = routing.groups.get(child)?.voters ?? [];
    const isFounder = founders.includes(groups.nodeId);
    if (!isFounder || group === undefined || groups.hasGroup(child) || this.#prepared.has(child)) return undefined;
    return async () => {
      // A failed preparation is not retried: the fork works without it.
      this.#prepared.add(child);
      // A voter that still restores the parent would miss the fork, and need the child's snapshot too. The wait is limited.
      await Promise.allSettled(founders.map((node) => commands.catchUp(node, parent, { signal: stopping })));
      await firstSnapshots.prepare(() => group.state === 'running' && group.machine.prepareFork?.(split) === true);
    };
  }

  #parentStep(state: MetadataState, split: PendingSplit): SplitStep | undefined {
    const { groups } = this.#options;
    const { parent, child } = split;
    const group = groups.set.get(parent);
    if (group?.isLeader !== true || !canFork(group.machine)) return undefined;
    if (!group.machine.splits.hasChild(child)) {
      return () => groups.proposeToGroup(parent, encodeSplitCommand({ kind: 'fork', split }));
    }
    if (!isRouted(state, split)) return undefined;
    return async () => {
      await groups.proposeToGroup(parent, encodeSplitCommand({ kind: 'release', child }));
      await this.#report({ kind: 'split-end', child });
    };
  }

  #childStep(state: MetadataState, { child }: PendingSplit): SplitStep | undefined {
    const { groups } = this.#options;
    if (isRouted(state, { child }) || groups.set.get(child)?.isLeader !== true) return undefined;
    return async () => {
      // A read index needs a committed entry of the leader's term, so a quorum has the snapshot before it.
      await groups.readIndex(child);
      await this.#report({ kind: 'split-route', child });
    };
  }

  /**
   * Commits a step in group 0. If this node lags behind group 0, it pauses so that it does not repeat the step at once.
   */
  async #report(entry: SplitEntry): Promise<void> {
    const { metadata, runtime, stopping } = this.#options;
    const { index } = await metadata.propose(entry, { signal: stopping });
    if (metadata.state.index < index) await delay(runtime, RETRY_MS, stopping);
  }

  #begin(group: number, step: SplitStep | undefined): void {
    if (step === undefined || this.#busy.has(group)) return;
    const { runtime, stopping, onEvent } = this.#options;
    const lookAgain = (): void => {
      this.#busy.delete(group);
      this.#kick();
    };
    this.#busy.add(group);
    step().then(lookAgain, (error: unknown) => {
      if (stopping.aborted) return;
      onEvent({ name: 'split.deferred', group, error: toFlotillaError(error).message });
      runtime.setTimer(RETRY_MS, lookAgain);
    });
  }
}
