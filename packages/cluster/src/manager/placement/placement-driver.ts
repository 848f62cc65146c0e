import { isFlotillaError } from '@flotilla/errors';
import { nodesInState } from '@flotilla/routing';
import type { Pass } from '../control/reconcile-loop.js';
import { type LeaderFinder, leaderUnknown } from '../control/through-leader.js';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { Peers } from '../control/peers.js';
import { MovePace } from './move-pace.js';
import { isEmptied, type PlacementStep, placementSteps } from './placement-step.js';
import type { ReplicaCommands } from './replica-commands.js';

/** Options for a `PlacementDriver`. */
export interface PlacementDriverOptions {
  readonly metadata: MetadataAuthority;
  readonly leaders: Pick<LeaderFinder, 'leaderOf' | 'learnLeader'>;
  readonly peers: Pick<Peers, 'isReachable'>;
  readonly commands: Pick<ReplicaCommands, 'openReplica' | 'changeMembership'>;
}

/** Delay before a failed or paced move is tried again (ms). */
const RETRY_MS = 300;

/**
 * Moves groups towards their targets while this node leads group 0. Each step goes to the group's leader. Groups
 * advance independently, one step at a time. Steps are idempotent, so a new leader of group 0 can resume from the log.
 */
export class PlacementDriver {
  readonly pace: MovePace = new MovePace();
  readonly #options: PlacementDriverOptions;
  /** Replicas that this node has had opened, as `group/incarnation/node`. */
  readonly #opened = new Set<string>();

  constructor(options: PlacementDriverOptions) {
    this.#options = options;
  }

  reconcile(pass: Pass): void {
    for (const change of pass.changes) if (change.kind === 'peer-alive') this.#forgetReplicasOn(change.node);
    const { metadata } = this.#options;
    if (!metadata.acting) return;
    const { state } = metadata;
    if (state.splits.length > 0) this.pace.splitRuns(pass.nowMs);
    for (const group of state.targets.keys()) {
      const key = `move ${group}`;
      if (pass.isRunning(key)) continue;
      const steps = this.#possibleSteps(group);
      if (!this.#mayStart(group, steps, pass.nowMs)) pass.runAt(pass.nowMs + RETRY_MS);
      else if (steps.length > 0) pass.attempt(key, RETRY_MS, () => this.#runAll(steps));
    }
    for (const { id: node } of nodesInState(state.topology, 'draining')) {
      if (!isEmptied(state, node)) continue;
      pass.attempt(`decommission ${node}`, RETRY_MS, () =>
        metadata.propose({ kind: 'topology', change: { kind: 'decommission', node } }),
      );
    }
  }

  /** A node that is back may have restarted, and dropped a replica that its stale metadata did not list. */
  #forgetReplicasOn(node: number): void {
    for (const key of this.#opened) if (key.endsWith(`/${node}`)) this.#opened.delete(key);
  }

  /** Only new replicas on existing members are paced: a joining node waits for its answer. */
  #mayStart(group: number, steps: readonly PlacementStep[], nowMs: number): boolean {
    if (steps.some((step) => step.kind === 'add-learner' && step.open)) {
      return this.pace.isDue(group, this.#options.metadata.state.targets.size, nowMs);
    }
    this.pace.forget(group);
    return true;
  }

  /** A step that opens a replica waits until its node is reachable. */
  #possibleSteps(group: number): readonly PlacementStep[] {
    const { metadata, peers } = this.#options;
    const { state } = metadata;
    const incarnation = state.routing.groups.get(group)?.incarnation ?? 0;
    return placementSteps(state, group).filter((step) => {
      if (step.kind === 'remove' || (step.kind === 'add-learner' && !step.open)) return true;
      const isDone = step.kind === 'open' && this.#opened.has(replicaKey(group, incarnation, step.node));
      return !isDone && peers.isReachable(step.node);
    });
  }

  /** Tries every step, and then throws the first error. */
  async #runAll(steps: readonly PlacementStep[]): Promise<void> {
    const errors: unknown[] = [];
    for (const step of steps) {
      if (this.#options.metadata.acting) await this.#run(step).catch((error: unknown) => errors.push(error));
    }
    if (errors.length > 0) throw errors[0];
  }

  async #run(step: PlacementStep): Promise<void> {
    const { group, node } = step;
    const { metadata, leaders, commands } = this.#options;
    const { state } = metadata;
    const actual = state.routing.groups.get(group);
    const leader = leaders.leaderOf(group);
    if (actual === undefined || leader === undefined) throw leaderUnknown(group);
    const { incarnation, voters, learners } = actual;
    if (step.kind === 'open' || (step.kind === 'add-learner' && step.open)) {
      await commands.openReplica(node, { group, incarnation, voters, learners, metadataIndex: state.index });
      this.#opened.add(replicaKey(group, incarnation, node));
    }
    if (step.kind === 'open') return;
    try {
      await commands.changeMembership(leader, { group, incarnation, change: step.kind, node });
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
