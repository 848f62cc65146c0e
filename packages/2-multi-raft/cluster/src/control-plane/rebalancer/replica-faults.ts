import { backoffMs } from '@flotilla/runtime/internal';

/** How long a node does not get a group again that has failed on it. It doubles with each failure of that group. */
const PAUSE = { firstMs: 120_000, maxMs: 1_800_000 };
/** A group that has failed on this many nodes makes a pause before it tries any other. */
const NODES_MAX = 3;
/** The failures of a group are forgotten after this long without one (ms). */
const FORGOTTEN_AFTER_MS = 2 * PAUSE.maxMs;
/** How long a node on which a replica has failed gets none for balance. It doubles each time that happens again. */
const PROBATION = { firstMs: 600_000, maxMs: 86_400_000 };

/** A replica that has stopped for good, or never caught up. */
export interface ReplicaFault {
  readonly group: number;
  readonly node: number;
  readonly sinceMs: number;
  readonly error: string;
  /** Set if the node is not to blame (default false). */
  readonly isFaultOfSource?: boolean;
}

/** A fault, and when its node may get the group again. */
export interface PastFault extends ReplicaFault {
  readonly untilMs: number;
}

interface GroupFaults {
  /** The latest fault on each node. */
  readonly nodes: Map<number, PastFault>;
  count: number;
  /** When the latest one was found. */
  foundAtMs: number;
}

interface Probation {
  readonly count: number;
  readonly untilMs: number;
  /** The groups for which the node is blamed. */
  readonly groups: Set<number>;
}

/**
 * Remembers where replicas have failed, so that the same move is not tried again and again. A node is blamed only for a
 * group that fails nowhere else. Without that blame, a node that breaks every replica would get new ones for ever,
 * since it has the fewest.
 */
export class ReplicaFaults {
  readonly #groups = new Map<number, GroupFaults>();
  readonly #probations = new Map<number, Probation>();

  /** Takes the faults that a sweep has found. One may last for many sweeps, and counts once. */
  add(faults: readonly ReplicaFault[], nowMs: number): void {
    for (const [group, { nodes }] of this.#groups) {
      if ([...nodes.values()].every(({ untilMs }) => nowMs - untilMs > FORGOTTEN_AFTER_MS)) this.#groups.delete(group);
    }
    for (const fault of faults) {
      const known = this.#groups.get(fault.group) ?? {
        nodes: new Map<number, PastFault>(),
        count: 0,
        foundAtMs: nowMs,
      };
      this.#groups.set(fault.group, known);
      if ((known.nodes.get(fault.node)?.untilMs ?? 0) <= nowMs) {
        known.count++;
        known.foundAtMs = nowMs;
      }
      known.nodes.set(fault.node, { ...fault, untilMs: nowMs + backoffMs(PAUSE, known.count) });
    }
    for (const { group, node, isFaultOfSource } of faults) {
      if (this.failsAnywhere(group)) this.#acquit(group);
      else if (isFaultOfSource !== true) this.#blame(node, group, nowMs);
    }
  }

  /** How often a group has failed lately. */
  countOf(group: number): number {
    return this.#groups.get(group)?.count ?? 0;
  }

  /** Whether a group has failed on several nodes, so that the fault is probably its own. */
  failsAnywhere(group: number): boolean {
    return (this.#groups.get(group)?.nodes.size ?? 0) > 1;
  }

  /** The faults whose pause has not ended. */
  recent(nowMs: number): PastFault[] {
    return [...this.#groups.values()].flatMap(({ nodes }) =>
      [...nodes.values()].filter(({ untilMs }) => untilMs > nowMs),
    );
  }

  /** The nodes that must not get a group now, by group. @param all All nodes of the cluster */
  barred(all: readonly number[], nowMs: number): Map<number, Set<number>> {
    const barred = new Map<number, Set<number>>();
    for (const [group, { nodes, count, foundAtMs }] of this.#groups) {
      const isResting = nodes.size >= NODES_MAX && nowMs < foundAtMs + backoffMs(PAUSE, count - NODES_MAX + 1);
      const some = all.filter((node) => isResting || (nodes.get(node)?.untilMs ?? 0) > nowMs);
      if (some.length > 0) barred.set(group, new Set(some));
    }
    return barred;
  }

  /** The end of each probation that lasts, by node. */
  probations(nowMs: number): Map<number, number> {
    return new Map([...this.#probations].flatMap(([node, { untilMs }]) => (untilMs > nowMs ? [[node, untilMs]] : [])));
  }

  #blame(node: number, group: number, nowMs: number): void {
    const last = this.#probations.get(node);
    const lasts = last !== undefined && last.untilMs > nowMs;
    const count = (last?.count ?? 0) + Number(!lasts);
    const groups = new Set(lasts ? last.groups : []).add(group);
    this.#probations.set(node, { count, untilMs: nowMs + backoffMs(PROBATION, count), groups });
  }

  #acquit(group: number): void {
    for (const [node, { groups }] of this.#probations) {
      if (groups.delete(group) && groups.size === 0) this.#probations.delete(node);
    }
  }
}
