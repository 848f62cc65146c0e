import type { SteadyPresence } from '../progress/steady-presence.js';
import type { NodeLoad } from './node-load.js';

/** An unreachable node is not an obstacle if it loses its replicas within this time anyway (ms). */
const SOON_MS = 60_000;

/** Options for `NodeTroubles`. */
export interface NodeTroublesOptions {
  /** The replicas of a node are replaced after no member has heard from it for this long (ms); 0: never. */
  readonly replaceDeadAfterMs: number;
  /** Moves to a node are planned anew after it was missed for this long (ms). */
  readonly absentAfterMs: number;
  /** What this node has seen between the sweeps (default: nothing). */
  readonly presence?: Pick<SteadyPresence, 'awaySinceMs' | 'unsteady'> | undefined;
}

/** What is wrong with the nodes, at one sweep. */
export interface Troubles {
  /** Nodes whose replicas must be replaced. */
  readonly dead: ReadonlySet<number>;
  /** Those of them that are dead only because they come and go. */
  readonly restless: ReadonlySet<number>;
  /** Nodes that will soon be dead if they stay away. */
  readonly dying: ReadonlySet<number>;
  /** Nodes that no move should wait for. */
  readonly absent: ReadonlySet<number>;
  /** Nodes that count as away because their disk takes no writes. */
  readonly unwritable: ReadonlySet<number>;
  /** Nodes that come and go. */
  readonly unsteady: ReadonlySet<number>;
}

/** Follows, from sweep to sweep, which nodes are away. */
export class NodeTroubles {
  readonly #options: NodeTroublesOptions;
  /** Since when no member has heard from each node that is away. */
  readonly #silentSinceMs = new Map<number, number>();
  /** When each node that does not answer was first missed. */
  readonly #missedAtMs = new Map<number, number>();
  /** Nodes whose last answer said that their disk takes no writes. */
  readonly #unwritable = new Set<number>();
  #sweptAtMs = Infinity;

  constructor(options: NodeTroublesOptions) {
    this.#options = options;
  }

  /**
   * Takes the answers of a sweep. A node that cannot write counts as away, although it answers now and then.
   *
   * @param nodes All nodes of the cluster
   * @param mayReplace Whether a node may lose its replicas
   */
  add(
    nodes: Iterable<number>,
    answers: readonly NodeLoad[],
    mayReplace: (node: number) => boolean,
    nowMs: number,
  ): Troubles {
    const { absentAfterMs, presence } = this.#options;
    const replaceAfterMs = this.#options.replaceDeadAfterMs || Infinity;
    for (const { node, cannotWrite } of answers) {
      if (cannotWrite === true) this.#unwritable.add(node);
      else this.#unwritable.delete(node);
    }
    const loads = ofWritingNodes(answers);
    const heard = new Set(loads.flatMap(({ node, hears }) => [node, ...hears]));
    for (const node of this.#unwritable) heard.delete(node);
    const answered = new Set(loads.map(({ node }) => node));
    for (const node of nodes) {
      if (heard.has(node)) this.#silentSinceMs.delete(node);
      else this.#silentSinceMs.set(node, this.#silenceOf(node, nowMs));
      if (answered.has(node)) this.#missedAtMs.delete(node);
      else if (!this.#missedAtMs.has(node)) this.#missedAtMs.set(node, nowMs);
    }
    this.#sweptAtMs = nowMs;
    const unsteady = [...(presence?.unsteady() ?? [])].filter(([node]) => !isSteadyForMost(node, loads));
    const restless = unsteady.flatMap(([node, { forMs }]) => (forMs >= replaceAfterMs ? node : []));
    const silent = notAfter(this.#silentSinceMs, nowMs - replaceAfterMs);
    const dead = new Set([...silent, ...restless].filter(mayReplace));
    const dying = notAfter(this.#silentSinceMs, nowMs - replaceAfterMs + SOON_MS).filter(mayReplace);
    return {
      dead,
      restless: new Set(
        restless.filter((node) => dead.has(node) && !silent.includes(node) && !this.#unwritable.has(node)),
      ),
      dying: new Set(dying.filter((node) => !dead.has(node))),
      absent: new Set(notAfter(this.#missedAtMs, nowMs - absentAfterMs)),
      unwritable: new Set(this.#unwritable),
      unsteady: new Set(unsteady.map(([node]) => node)),
    };
  }

  /** Forgets what was heard before another node led group 0. */
  clear(): void {
    this.#silentSinceMs.clear();
    this.#missedAtMs.clear();
    this.#unwritable.clear();
    this.#sweptAtMs = Infinity;
  }

  /**
   * A silence begins with the last heartbeat, if this node saw that end since the previous sweep. Otherwise others may
   * have heard the node until now. One that cannot write comes and goes, and its silence lasts through that.
   */
  #silenceOf(node: number, nowMs: number): number {
    const known = this.#silentSinceMs.get(node);
    const leftMs = this.#options.presence?.awaySinceMs(node) ?? -Infinity;
    if (known !== undefined && this.#unwritable.has(node)) return known;
    return leftMs > this.#sweptAtMs ? leftMs : (known ?? nowMs);
  }
}

/** The answers of the nodes whose disks take writes. */
export function ofWritingNodes(answers: readonly NodeLoad[]): NodeLoad[] {
  return answers.filter(({ cannotWrite }) => cannotWrite !== true);
}

/** Then it may be only a link to the node that comes and goes. */
function isSteadyForMost(node: number, loads: readonly NodeLoad[]): boolean {
  const witnesses = loads.filter((load) => load.node !== node);
  return 2 * witnesses.filter(({ unsteady }) => unsteady?.includes(node) !== true).length > witnesses.length;
}

function notAfter(times: ReadonlyMap<number, number>, limitMs: number): number[] {
  return [...times].flatMap(([node, atMs]) => (atMs <= limitMs ? node : []));
}
