import { isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { nodesInState } from '@flotilla/routing/internal';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { Peers } from '../control/peers.js';
import type { Pass } from '../control/reconcile-loop.js';
import { type LeaderFinder, leaderUnknown } from '../control/through-leader.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { MovePace } from './move-pace.js';
import { isDrained, type PlacementAction, placementActions } from './placement-plan.js';
import type { ReplicaCommands } from './replica-commands.js';

/** Options for a `PlacementDriver`. */
export interface PlacementDriverOptions {
  readonly metadata: MetadataAuthority;
  readonly leaders: Pick<LeaderFinder, 'leaderOf' | 'learnLeader'>;
  readonly peers: Pick<Peers, 'isReachable'>;
  readonly commands: Pick<ReplicaCommands, 'openReplica' | 'changeMembership'>;
  /** Called when a node could not open its new replica. */
  readonly openFailed: (group: number, node: number, error: unknown) => void;
}

/** Delay before a failed or paced move is tried again (ms). */
const RETRY_MS = 300;

/**
 * Moves groups towards their targets while this node leads group 0. Each action goes to the group's leader. Groups
 * advance independently, one action at a time. Actions are idempotent, so a new leader of group 0 can resume from the
 * log.
 */
export class PlacementDriver {
  readonly pace: MovePace = new MovePace();
  readonly #options: PlacementDriverOptions;
  /** The replicas that this driver has opened, as `group/incarnation/node`. */
  readonly #opened = new Set<string>();
  /** The actions of the groups that are not at their targets in `#plannedFor`. */
  readonly #planned = new Map<number, readonly PlacementAction[]>();
  /** Why the last actions of a group have failed. */
  readonly #errors = new Map<number, string>();
  #plannedFor: MetadataState | undefined;

  constructor(options: PlacementDriverOptions) {
    this.#options = options;
  }

  /** The message of the error with which the last actions of a group have failed, if they have. */
  errorOf(group: number): string | undefined {
    return this.#errors.get(group);
  }

  reconcile(pass: Pass): void {
    for (const change of pass.changes) if (change.kind === 'peer-alive') this.#forgetReplicasOn(change.node);
    const { metadata } = this.#options;
    if (!metadata.acting) return;
    const { state } = metadata;
    if (state.splits.length > 0) this.pace.splitRuns(pass.nowMs);
    if (state !== this.#plannedFor) this.#plan(state);
    for (const [group, planned] of this.#planned) {
      const key = `move ${group}`;
      if (pass.isRunning(key)) continue;
      const actions = planned.filter((action) => this.#isPossible(action));
      if (!this.#mayStart(group, actions, pass.nowMs)) pass.runAt(pass.nowMs + RETRY_MS);
      else if (actions.length > 0) pass.attempt(key, RETRY_MS, () => this.#runAll(group, actions));
    }
    for (const { id: node } of nodesInState(state.topology, 'draining')) {
      if (!isDrained(state, node)) continue;
      pass.attempt(`decommission ${node}`, RETRY_MS, () =>
        metadata.propose({ kind: 'topology', change: { kind: 'decommission', node } }),
      );
    }
  }

  #plan(state: MetadataState): void {
    this.#plannedFor = state;
    this.#planned.clear();
    for (const group of state.targets.keys()) {
      const actions = placementActions(state, group);
      if (actions.length > 0) this.#planned.set(group, actions);
      else this.pace.forget(group);
    }
    for (const group of this.#errors.keys()) if (!this.#planned.has(group)) this.#errors.delete(group);
  }

  /** A node that is back may have restarted, and dropped a replica that its stale metadata did not list. */
  #forgetReplicasOn(node: number): void {
    for (const key of this.#opened) if (key.endsWith(`/${node}`)) this.#opened.delete(key);
  }

  /** Only new replicas on existing members are paced: a joining node waits for its answer. */
  #mayStart(group: number, actions: readonly PlacementAction[], nowMs: number): boolean {
    if (actions.some((action) => action.kind === 'add-learner' && action.open)) {
      return this.pace.isDue(group, this.#options.metadata.state.targets.size, nowMs);
    }
    this.pace.forget(group);
    return true;
  }

  /** An action that opens a replica waits until its node is reachable. */
  #isPossible(action: PlacementAction): boolean {
    if (action.kind === 'remove' || (action.kind === 'add-learner' && !action.open)) return true;
    const { metadata, peers } = this.#options;
    const { kind, group, node } = action;
    const incarnation = metadata.state.routing.groups.get(group)?.incarnation ?? 0;
    const isDone = kind === 'open' && this.#opened.has(replicaKey(group, incarnation, node));
    return !isDone && peers.isReachable(node);
  }

  /** Tries every action, and then throws the first error. */
  async #runAll(group: number, actions: readonly PlacementAction[]): Promise<void> {
    const errors: unknown[] = [];
    for (const action of actions) {
      if (this.#options.metadata.acting) await this.#run(action).catch((error: unknown) => errors.push(error));
    }
    this.#errors.delete(group);
    if (errors.length === 0) return;
    this.#errors.set(group, toFlotillaError(errors[0]).message);
    throw errors[0];
  }

  async #run(action: PlacementAction): Promise<void> {
    const { group, node } = action;
    const { metadata, leaders, commands } = this.#options;
    const { state } = metadata;
    const actual = state.routing.groups.get(group);
    const leader = leaders.leaderOf(group);
    if (actual === undefined || leader === undefined) throw leaderUnknown(group);
    const { incarnation, voters, learners } = actual;
    if (action.kind === 'open' || (action.kind === 'add-learner' && action.open)) {
      try {
        await commands.openReplica(node, { group, incarnation, voters, learners, metadataIndex: state.index });
      } catch (error) {
        this.#options.openFailed(group, node, error);
        throw error;
      }
      this.#opened.add(replicaKey(group, incarnation, node));
    }
    if (action.kind === 'open') return;
    try {
      await commands.changeMembership(leader, { group, incarnation, change: action.kind, node });
    } catch (error) {
      // A late refusal must not erase what a new leader has announced meanwhile.
      const isCurrent = isFlotillaError(error, 'NotLeader') && leaders.leaderOf(group) === leader;
      if (isCurrent) leaders.learnLeader(group, error.details.leader);
      throw error;
    }
  }
}

function replicaKey(group: number, incarnation: number, node: number): string {
  return `${group}/${incarnation}/${node}`;
}
