import type { ReplicaTrouble } from '@flotilla/routing';
import { backoffMs } from '@flotilla/runtime/internal';
import type { StoppedReplica } from '../../host/healing/replica-healing.js';
import type { NodeLoad } from './node-load.js';

/** A replica that its own node has not brought back within this time is replaced (ms). */
const HEALING_MS = 60_000;
/** An unreachable node is not an obstacle if it loses its replicas within this time anyway (ms). */
const SOON_MS = 60_000;
/** How long a node on which a replica has failed gets none for balance. It doubles each time that happens again. */
const PROBATION = { firstMs: 600_000, maxMs: 86_400_000 };

/** Options for `NodeTroubles`. */
export interface NodeTroublesOptions {
  /** The replicas of a node are replaced after no member has heard from it for this long (ms); 0: never. */
  readonly replaceDeadAfterMs: number;
  /** Moves to a node are planned anew after it was missed for this long (ms). */
  readonly absentAfterMs: number;
}

/** What is wrong with the nodes and their replicas, at one sweep. */
export interface Troubles {
  /** Nodes whose replicas must be replaced. */
  readonly dead: ReadonlySet<number>;
  /** Nodes that will soon be dead if they stay away. */
  readonly dying: ReadonlySet<number>;
  /** Nodes that no move should wait for. */
  readonly absent: ReadonlySet<number>;
  /** Nodes that count as away because their disk takes no writes. */
  readonly unwritable: ReadonlySet<number>;
  /** Nodes that have a stopped replica, or on which one has failed lately. */
  readonly unreliable: ReadonlySet<number>;
  readonly stopped: ReadonlyMap<number, ReadonlyMap<number, ReplicaTrouble>>;
}

/** Follows, from sweep to sweep, which nodes are away and whose replicas stop. */
export class NodeTroubles {
  readonly #options: NodeTroublesOptions;
  /** When any member last heard from each node, or when the node was first missed. */
  readonly #heardAtMs = new Map<number, number>();
  /** When each node that is away was first missed. */
  readonly #missedAtMs = new Map<number, number>();
  /** Nodes whose last answer said that their disk takes no writes. */
  readonly #unwritable = new Set<number>();
  readonly #probations = new Map<number, { readonly count: number; untilMs: number }>();

  constructor(options: NodeTroublesOptions) {
    this.#options = options;
  }

  /**
   * Takes the answers of a sweep. A node that cannot write counts as away, although it answers now and then.
   *
   * @param nodes All nodes of the cluster
   */
  add(nodes: Iterable<number>, answers: readonly NodeLoad[], nowMs: number): Troubles {
    const { replaceDeadAfterMs, absentAfterMs } = this.#options;
    for (const { node, cannotWrite } of answers) {
      if (cannotWrite === true) this.#unwritable.add(node);
      else this.#unwritable.delete(node);
    }
    const loads = ofWritingNodes(answers);
    const heard = new Set(loads.flatMap(({ node, hears }) => [node, ...hears]));
    for (const node of this.#unwritable) heard.delete(node);
    const answered = new Set(loads.map(({ node }) => node));
    for (const node of nodes) {
      if (heard.has(node) || !this.#heardAtMs.has(node)) this.#heardAtMs.set(node, nowMs);
      if (answered.has(node)) this.#missedAtMs.delete(node);
      else if (!this.#missedAtMs.has(node)) this.#missedAtMs.set(node, nowMs);
    }
    const deadSinceMs = nowMs - (replaceDeadAfterMs || Infinity);
    const dead = notAfter(this.#heardAtMs, deadSinceMs);
    const dying = [...notAfter(this.#heardAtMs, deadSinceMs + SOON_MS)].filter((id) => !dead.has(id) && !heard.has(id));
    const stopped = this.#stoppedReplicas(loads, nowMs);
    const unreliable = [
      ...loads.flatMap((load) => ((load.stopped ?? []).length > 0 ? load.node : [])),
      ...[...this.#probations].flatMap(([node, { untilMs }]) => (untilMs > nowMs ? node : [])),
    ];
    const absent = notAfter(this.#missedAtMs, nowMs - absentAfterMs);
    const unwritable = new Set(this.#unwritable);
    return { dead, dying: new Set(dying), absent, unwritable, unreliable: new Set(unreliable), stopped };
  }

  /** Forgets what was heard before another node led group 0. */
  clear(): void {
    this.#heardAtMs.clear();
    this.#missedAtMs.clear();
    this.#unwritable.clear();
  }

  #stoppedReplicas(loads: readonly NodeLoad[], nowMs: number): Troubles['stopped'] {
    const stopped = new Map<number, Map<number, ReplicaTrouble>>();
    for (const { node, stopped: replicas = [] } of loads) {
      for (const replica of replicas) {
        const trouble = this.#troubleOf(replica);
        stopped.set(
          replica.group,
          (stopped.get(replica.group) ?? new Map<number, ReplicaTrouble>()).set(node, trouble),
        );
        if (trouble === 'failed') this.#putOnProbation(node, nowMs);
      }
    }
    return stopped;
  }

  #troubleOf({ healing, forMs }: StoppedReplica): ReplicaTrouble {
    if (healing === 'lost') return 'unusable';
    const patienceMs = Math.min(HEALING_MS, this.#options.replaceDeadAfterMs || Infinity);
    // A move would copy the same snapshot as a rebuild that is under way.
    return forMs >= patienceMs && healing !== 'rebuilding' ? 'failed' : 'healing';
  }

  /** Without it, a node that breaks every replica would get new ones for ever, since it has the fewest. */
  #putOnProbation(node: number, nowMs: number): void {
    const last = this.#probations.get(node);
    const count = last === undefined ? 1 : last.count + Number(last.untilMs <= nowMs);
    this.#probations.set(node, { count, untilMs: nowMs + backoffMs(PROBATION, count) });
  }
}

/** The answers of the nodes whose disks take writes. */
export function ofWritingNodes(answers: readonly NodeLoad[]): NodeLoad[] {
  return answers.filter(({ cannotWrite }) => cannotWrite !== true);
}

function notAfter(times: ReadonlyMap<number, number>, limitMs: number): Set<number> {
  return new Set([...times].flatMap(([node, atMs]) => (atMs <= limitMs ? node : [])));
}

/** The troubles for a plan that replaces no replica by itself. Stopped ones still do not count for a quorum. */
export function withoutReplacing({ stopped }: Pick<Troubles, 'stopped'>): Pick<Troubles, 'dead' | 'stopped'> {
  const healing = (nodes: ReadonlyMap<number, unknown>): Map<number, ReplicaTrouble> =>
    new Map([...nodes.keys()].map((node) => [node, 'healing']));
  return { dead: new Set(), stopped: new Map([...stopped].map(([group, nodes]) => [group, healing(nodes)])) };
}
