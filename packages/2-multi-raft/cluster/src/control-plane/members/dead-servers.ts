import { nodesInState } from '@flotilla/routing/internal';
import { waitUntil } from '../../host/async/waits.js';
import { abortedByCaller } from '../../host/errors.js';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import { belongsTo } from '../placement/placement-plan.js';
import type { MemberDecisions } from './member-decisions.js';

/** How long a server must be away before it gives way, if the cluster never replaces dead ones (ms). */
const AWAY_MS = 600_000;

/**
 * Takes out a server that is long dead and holds nothing, when a new one needs its place. Until then it stays a member,
 * and may return.
 *
 * Every node notes when it last saw the others, so a new leader of group 0 need not wait again.
 */
export class DeadServers {
  readonly #context: ControlContext;
  readonly #decisions: MemberDecisions;
  readonly #startMs: number;
  /** When each node was admitted or died, as this node saw it. Any other has been away since `#startMs`. */
  readonly #seenAtMs = new Map<number, number>();

  constructor(context: ControlContext, decisions: MemberDecisions) {
    this.#context = context;
    this.#decisions = decisions;
    this.#startMs = context.runtime.now();
  }

  reconcile(pass: Pass): void {
    for (const change of pass.changes) {
      if (change.kind === 'peer-dead') this.#seenAtMs.set(change.node, pass.nowMs);
      if (change.kind !== 'metadata') continue;
      const [now, before] = [change.state.topology.nodes, change.previous.topology.nodes];
      if (now !== before) for (const node of now.keys()) if (!before.has(node)) this.#seenAtMs.set(node, pass.nowMs);
    }
  }

  /**
   * Removes the one that has been away for the longest time, as the leader of group 0. Resolves to whether there was
   * one.
   */
  async removeOne(signal: AbortSignal): Promise<boolean> {
    const { view, onEvent } = this.#context;
    const node = this.#longestDead();
    if (node === undefined) return false;
    await this.#decisions.decideHere({ kind: 'remove', node }, { signal });
    await waitUntil({
      watch: (listener) => view.watch(listener),
      check: () => view.state.topology.nodes.get(node)?.state === 'decommissioned' || undefined,
      signal,
      aborted: () => abortedByCaller(`the removal of node ${node} goes on`, signal),
    });
    onEvent({ name: 'member.dead_removed', node });
    return true;
  }

  #longestDead(): number | undefined {
    const { runtime, config, peers, metadata } = this.#context;
    const { state } = metadata;
    const seenAtMs = (node: number): number => this.#seenAtMs.get(node) ?? this.#startMs;
    const latestMs = runtime.now() - (config.replaceDeadAfterMs || AWAY_MS);
    return nodesInState(state.topology, 'joining', 'active', 'draining')
      .filter(({ id, voter }) => voter && !peers.isAlive(id) && !peers.isReachable(id) && seenAtMs(id) <= latestMs)
      .map(({ id }) => id)
      .filter((node) => !state.cordonEnds.has(node))
      .filter((node) => ![...state.targets.keys()].some((group) => belongsTo(state, group, node)))
      .toSorted((a, b) => seenAtMs(a) - seenAtMs(b))[0];
  }
}
