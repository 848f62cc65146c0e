import { least } from './placement-rule.js';

/** A group with its leader and its possible leaders. */
export interface LedGroup {
  readonly group: number;
  /** 0: unknown; such a group is left alone. */
  readonly leader: number;
  /** Nodes that may lead the group. A leader that is not among them must transfer its leadership. */
  readonly voters: readonly number[];
}

/** One leadership to hand over. */
export interface LeaderTransfer {
  readonly group: number;
  readonly from: number;
  readonly to: number;
}

/** Bounds of a plan. */
export interface LeaderBalanceOptions {
  /** Nodes that may lead: reachable, and not leaving. */
  readonly eligible: ReadonlySet<number>;
  /** Maximum number of transfers. Plan again when they are done. */
  readonly transfersMax: number;
}

/**
 * Plans transfers that spread leadership as evenly as the groups' voters allow. It first relieves nodes that may not
 * lead, then the fullest ones. If no direct transfer helps, it uses a chain and starts at the far end, so that no
 * prefix of the plan is less even.
 *
 * Deterministic. Each group appears at most once, and the plan is empty if nothing can be gained.
 */
export function planLeaderTransfers(groups: readonly LedGroup[], options: LeaderBalanceOptions): LeaderTransfer[] {
  const assignment = new LeaderAssignment(groups, options.eligible);
  const transfers: LeaderTransfer[] = [];
  const moved = new Set<number>();
  const record = (steps: readonly LeaderTransfer[]): boolean => {
    for (const step of steps) {
      if (transfers.length >= options.transfersMax || moved.has(step.group)) return false;
      assignment.apply(step);
      moved.add(step.group);
      transfers.push(step);
    }
    return true;
  };
  if (!record(assignment.evictions())) return transfers;
  for (let steps = assignment.improvement(); steps.length > 0; steps = assignment.improvement()) {
    if (!record(steps)) break;
  }
  return transfers;
}

/** The assignment of leaders while a plan is being built. */
class LeaderAssignment {
  readonly #eligible: ReadonlySet<number>;
  readonly #groups: { readonly group: number; leader: number; readonly voters: readonly number[] }[];
  /** Groups led by each eligible node that could lead any. */
  readonly #load: Map<number, number> = new Map();

  constructor(groups: readonly LedGroup[], eligible: ReadonlySet<number>) {
    this.#eligible = eligible;
    this.#groups = groups
      .filter((group) => group.leader !== 0)
      .map(({ group, leader, voters }) => ({ group, leader, voters: voters.toSorted((a, b) => a - b) }))
      .sort((a, b) => a.group - b.group);
    const nodes = new Set(this.#groups.flatMap((group) => group.voters).filter((node) => eligible.has(node)));
    for (const node of [...nodes].sort((a, b) => a - b)) this.#load.set(node, 0);
    for (const { leader } of this.#groups) this.#add(leader, 1);
  }

  #add(node: number, groups: number): void {
    const load = this.#load.get(node);
    if (load !== undefined) this.#load.set(node, load + groups);
  }

  apply(transfer: LeaderTransfer): void {
    const group = this.#groups.find((each) => each.group === transfer.group);
    if (group === undefined) return;
    this.#add(group.leader, -1);
    group.leader = transfer.to;
    this.#add(transfer.to, 1);
  }

  /** Transfers each group whose leader is ineligible, or not a voter, to its least loaded eligible voter. */
  evictions(): LeaderTransfer[] {
    const planned = new Map(this.#load);
    const transfers: LeaderTransfer[] = [];
    for (const { group, leader, voters } of this.#groups) {
      if (this.#eligible.has(leader) && voters.includes(leader)) continue;
      const to = emptiest(voters, planned);
      if (to === undefined) continue;
      planned.set(to, (planned.get(to) ?? 0) + 1);
      transfers.push({ group, from: leader, to });
    }
    return transfers;
  }

  /**
   * The shortest chain of transfers from a node to one that leads at least two fewer groups; ties go to the fullest
   * source. Empty if there is none. In a shortest chain, every inner node leads exactly one fewer than the source, or a
   * part of the chain would be shorter. So if it is applied from its far end, no step worsens the balance.
   */
  improvement(): LeaderTransfer[] {
    const sources = [...this.#load].sort(([a, loadA], [b, loadB]) => loadB - loadA || a - b);
    let shortest: LeaderTransfer[] = [];
    for (const [source, load] of sources) {
      const chain = this.#chainFrom(source, load);
      if (chain.length > 0 && (shortest.length === 0 || chain.length < shortest.length)) shortest = chain;
    }
    return shortest;
  }

  #chainFrom(source: number, load: number): LeaderTransfer[] {
    const reachedBy = new Map<number, LeaderTransfer | undefined>([[source, undefined]]);
    let front = [source];
    while (front.length > 0) {
      const next: number[] = [];
      for (const transfer of this.#transfersFrom(front)) {
        if (reachedBy.has(transfer.to)) continue;
        reachedBy.set(transfer.to, transfer);
        next.push(transfer.to);
      }
      const target = emptiest(next, this.#load);
      if (target !== undefined && (this.#load.get(target) ?? 0) <= load - 2) return chainTo(target, reachedBy);
      front = next;
    }
    return [];
  }

  #transfersFrom(nodes: readonly number[]): LeaderTransfer[] {
    const transfers: LeaderTransfer[] = [];
    for (const from of nodes) {
      for (const { group, leader, voters } of this.#groups) {
        if (leader !== from) continue;
        for (const to of voters) if (to !== from && this.#load.has(to)) transfers.push({ group, from, to });
      }
    }
    return transfers;
  }
}

function chainTo(target: number, reachedBy: ReadonlyMap<number, LeaderTransfer | undefined>): LeaderTransfer[] {
  const chain: LeaderTransfer[] = [];
  for (let step = reachedBy.get(target); step !== undefined; step = reachedBy.get(step.from)) chain.push(step);
  return chain;
}

/** The eligible node with the least load, and then the lowest id; undefined if there is none. */
function emptiest(nodes: readonly number[], load: ReadonlyMap<number, number>): number | undefined {
  return least(
    nodes.filter((node) => load.has(node)),
    (node) => [load.get(node) ?? 0, node],
  );
}
