import { isFlotillaError } from '@flotilla/errors';
import { nodesInState } from '@flotilla/routing';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { KnownLeaders } from '../leaders/known-leaders.js';
import type { MetadataAuthority } from '../metadata/metadata-group.js';
import { isEmptied, type PlacementStep, placementSteps } from './placement-step.js';
import type { Peers } from '../peers.js';
import { MovePace } from './move-pace.js';
import type { ReplicaCommands } from './replica-commands.js';

/** Options for a `PlacementDriver`. */
export interface PlacementDriverOptions {
  readonly runtime: Runtime;
  readonly metadata: MetadataAuthority;
  readonly leaders: Pick<KnownLeaders, 'leaderOf' | 'learnLeader'>;
  /** A step that needs a node waits until it is reachable; `kick` says so. */
  readonly peers: Pick<Peers, 'isReachable'>;
  readonly commands: Pick<ReplicaCommands, 'openReplica' | 'changeMembership'>;
}

/** Wait before what failed is tried again, unless something changes sooner (ms). */
const RETRY_MS = 300;

/**
 * Moves groups towards their targets while this node leads group 0. Each step goes to the group's leader. Groups
 * advance independently, one step at a time. Steps are idempotent, so a new leader of group 0 can resume from the log.
 */
export class PlacementDriver {
  readonly pace: MovePace = new MovePace();
  readonly #options: PlacementDriverOptions;
  readonly #busy = new Set<number>();
  /** Replicas that were opened at this node's word, as `group/incarnation/node`: once is enough. */
  readonly #opened = new Set<string>();
  /** Groups that were kicked while busy. */
  readonly #again = new Set<number>();
  #retry: Timer | undefined;
  #scheduled = false;
  #stopped = false;

  constructor(options: PlacementDriverOptions) {
    this.#options = options;
  }

  /** Call after a change of the metadata, a leader or a connection. */
  kick(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#options.runtime.nextTurn(() => {
      this.#scheduled = false;
      this.#look();
    });
  }

  /** A node is back. It may have restarted, and dropped a replica that its old view did not explain. */
  nodeReturned(node: number): void {
    for (const key of this.#opened) if (key.endsWith(`/${node}`)) this.#opened.delete(key);
    this.kick();
  }

  stop(): void {
    this.#stopped = true;
    this.#retry?.cancel();
  }

  #look(): void {
    const { metadata } = this.#options;
    if (this.#stopped || !metadata.acting) return;
    const { state } = metadata;
    if (state.splits.length > 0) this.pace.splitRuns(this.#options.runtime.now());
    for (const group of state.targets.keys()) this.#lookAt(group);
    for (const node of nodesInState(state.topology, 'draining')) {
      if (isEmptied(state, node.id)) void this.#try(() => this.#decommission(node.id));
    }
  }

  #decommission(node: number): Promise<unknown> {
    return this.#options.metadata.propose({ kind: 'topology', change: { kind: 'decommission', node } });
  }

  #lookAt(group: number): void {
    if (this.#busy.has(group)) {
      this.#again.add(group);
      return;
    }
    const steps = this.#steps(group);
    if (!this.#isDue(group, steps)) this.#retryLater();
    else if (steps.length > 0) void this.#work(group, steps);
  }

  /** Only new replicas on existing members are paced: a joining node waits for its answer. */
  #isDue(group: number, steps: readonly PlacementStep[]): boolean {
    const { metadata, runtime } = this.#options;
    if (steps.some((step) => step.kind === 'add-learner' && step.open)) {
      return this.pace.isDue(group, metadata.state.targets.size, runtime.now());
    }
    this.pace.forget(group);
    return true;
  }

  async #work(group: number, steps: readonly PlacementStep[]): Promise<void> {
    this.#busy.add(group);
    for (const step of steps) {
      if (!this.#stopped && this.#options.metadata.acting) await this.#try(() => this.#step(step));
    }
    this.#busy.delete(group);
    // Recheck only this group. Two groups that triggered each other would repeat their steps until group 0 learns of
    // them.
    if (this.#again.delete(group) && !this.#stopped && this.#options.metadata.acting) this.#lookAt(group);
  }

  #steps(group: number): readonly PlacementStep[] {
    const { metadata, peers } = this.#options;
    const { state } = metadata;
    const incarnation = state.routing.groups.get(group)?.incarnation ?? 0;
    return placementSteps(state, group).filter((step) => {
      if (step.kind === 'remove' || (step.kind === 'add-learner' && !step.open)) return true;
      const isDone = step.kind === 'open' && this.#opened.has(replicaKey(group, incarnation, step.node));
      return !isDone && peers.isReachable(step.node);
    });
  }

  /** Does a step; failure of any kind is tried again later, from what is then known. */
  async #try(step: () => Promise<unknown>): Promise<void> {
    try {
      await step();
    } catch {
      this.#retryLater();
    }
  }

  async #step(step: PlacementStep): Promise<void> {
    const { group, node } = step;
    const { metadata, leaders, commands } = this.#options;
    const { state } = metadata;
    const actual = state.routing.groups.get(group);
    const leader = leaders.leaderOf(group);
    if (actual === undefined || leader === undefined) {
      this.#retryLater();
      return;
    }
    const { incarnation, voters, learners } = actual;
    if (step.kind === 'open' || (step.kind === 'add-learner' && step.open)) {
      await commands.openReplica(node, { group, incarnation, voters, learners, metadataIndex: state.index });
      this.#opened.add(replicaKey(group, incarnation, node));
    }
    if (step.kind === 'open') return;
    const change = step.kind === 'add-learner' ? 'add-learner' : 'remove';
    try {
      await commands.changeMembership(leader, { group, incarnation, change, node });
    } catch (error) {
      // A late refusal must not erase what a new leader has announced meanwhile.
      const isNews = isFlotillaError(error, 'NotLeader') && leaders.leaderOf(group) === leader;
      if (isNews) leaders.learnLeader(group, error.details.leader);
      throw error;
    }
  }

  #retryLater(): void {
    if (this.#stopped) return;
    this.#retry ??= this.#options.runtime.setTimer(RETRY_MS, () => {
      this.#retry = undefined;
      this.kick();
    });
  }
}

function replicaKey(group: number, incarnation: number, node: number): string {
  return `${group}/${incarnation}/${node}`;
}
