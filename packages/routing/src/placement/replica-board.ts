import { type GroupPlacement, METADATA_GROUP } from '../routing-table/routing-table.js';
import type { GroupTarget } from './group-target.js';

/** One replica that gets another home. */
export interface ReplicaMove {
  readonly group: number;
  /** The node that gives the replica up; undefined: the group gains one. */
  readonly from: number | undefined;
  readonly to: number;
}

/** The targets during planning. Each move sees the effect of earlier ones. */
export class ReplicaBoard {
  readonly #voters: Map<number, readonly number[]>;
  readonly #domains: ReadonlyMap<number, string>;
  /** Data groups by their target voters. */
  readonly #groups = new Map<number, Set<number>>();

  /** @param domains The failure domain of each node that names one */
  constructor(targets: ReadonlyMap<number, GroupPlacement>, domains: ReadonlyMap<number, string>) {
    this.#voters = new Map([...targets].map(([group, { voters }]) => [group, voters]));
    this.#domains = domains;
    for (const [group, voters] of this.#voters) for (const voter of voters) this.#enter(voter, group);
  }

  votersOf(group: number): readonly number[] {
    return this.#voters.get(group) ?? [];
  }

  /** Data groups that have a node as a target voter. */
  groupsOf(node: number): ReadonlySet<number> {
    return this.#groups.get(node) ?? new Set();
  }

  loadOf(node: number): number {
    return this.groupsOf(node).size;
  }

  /**
   * How many voters of a group, `node` and `without` left out, share the failure domain of `node`. A node that names
   * none shares it with nobody.
   */
  neighbours(group: number, node: number, without?: number): number {
    const domain = this.#domains.get(node);
    if (domain === undefined) return 0;
    return this.votersOf(group).filter(
      (voter) => voter !== node && voter !== without && this.#domains.get(voter) === domain,
    ).length;
  }

  apply({ group, from, to }: ReplicaMove): void {
    const kept = this.votersOf(group).filter((voter) => voter !== from);
    this.#voters.set(
      group,
      [...kept, to].toSorted((a, b) => a - b),
    );
    if (from !== undefined) this.#groups.get(from)?.delete(group);
    this.#enter(to, group);
  }

  /** The group has one replica fewer. */
  remove(group: number, node: number): void {
    this.#voters.set(
      group,
      this.votersOf(group).filter((voter) => voter !== node),
    );
    this.#groups.get(node)?.delete(group);
  }

  #enter(node: number, group: number): void {
    if (group === METADATA_GROUP) return;
    const groups = this.#groups.get(node);
    if (groups === undefined) this.#groups.set(node, new Set([group]));
    else groups.add(group);
  }
}

/** The targets that moves lead to: of the groups that they touch only, ascending. */
export function targetsAfter(
  targets: ReadonlyMap<number, GroupPlacement>,
  moves: readonly ReplicaMove[],
): GroupTarget[] {
  const board = new ReplicaBoard(targets, new Map());
  for (const move of moves) board.apply(move);
  const groups = [...new Set(moves.map(({ group }) => group))].toSorted((a, b) => a - b);
  return groups.map((group) => ({
    group,
    voters: board.votersOf(group),
    learners: (targets.get(group)?.learners ?? []).filter((id) => !board.votersOf(group).includes(id)),
  }));
}
