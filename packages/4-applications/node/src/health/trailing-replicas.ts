import type { GroupSummary } from '@flotilla/client';
import { groupList, type Problem, problem } from './problem.js';

/** A working voter that writes would wait for, if its group needed it for a majority. */
export interface TrailingReplica {
  readonly group: number;
  readonly node: number;
  /** Committed entries that it has not applied, as far as the reports tell. */
  readonly entries: number;
  /**
   * The size of the entries that it has not received. Null: it needs a snapshot. Undefined: the leader does not say.
   */
  readonly bytes: number | null | undefined;
}

/** How many committed entries a replica has not applied. */
export function trailsBy({ replicas }: GroupSummary, replica: { readonly appliedIndex: number }): number {
  return Math.max(0, ...replicas.map(({ commitIndex }) => commitIndex - replica.appliedIndex));
}

/** The voters that their leader finds behind, or that have not caught up since their start. */
export function trailingReplicas(groups: readonly GroupSummary[]): readonly TrailingReplica[] {
  return groups.flatMap((summary) => {
    const { group, leader, liveVoters, replicas } = summary;
    if (leader === undefined) return [];
    const judged = replicas.find(({ node }) => node === leader)?.trailing;
    return liveVoters.flatMap((node) => {
      const own = replicas.find((replica) => replica.node === node);
      const seen = judged?.find((voter) => voter.node === node);
      const isBehind = seen !== undefined || own?.catchingUp === true;
      if (!isBehind) return [];
      const entries = Math.max(seen?.entries ?? 0, own === undefined ? 0 : trailsBy(summary, own));
      return [{ group, node, entries, bytes: seen?.bytes }];
    });
  });
}

/** One problem for each node with such replicas. */
export function trailingProblems(
  replicas: readonly TrailingReplica[],
  nameOf: (node: number) => string,
): readonly Problem[] {
  return [...Map.groupBy(replicas, ({ node }) => node)].map(([node, some]) => {
    const groups = some.map(({ group }) => group);
    const message = `${nameOf(node)} has not caught up in ${groupList(groups)}${missingText(some)}`;
    return problem('replica_behind', `${message}: stopping another server may stall writes`, { nodes: [node], groups });
  });
}

function missingText(replicas: readonly TrailingReplica[]): string {
  const entries = replicas.reduce((sum, replica) => sum + replica.entries, 0);
  const bytes = replicas.reduce((sum, replica) => sum + (replica.bytes ?? 0), 0);
  const snapshots = replicas.filter((replica) => replica.bytes === null).length;
  const parts = [
    ...(entries > 0 ? [`${entries} ${entries === 1 ? 'entry' : 'entries'}`] : []),
    ...(bytes >= 2 ** 20 ? [`${Math.round(bytes / 2 ** 20)} MiB of log`] : []),
    ...(snapshots > 0 ? [`${snapshots} ${snapshots === 1 ? 'snapshot' : 'snapshots'}`] : []),
  ];
  return parts.length === 0 ? '' : ` (missing: ${parts.join(', ')})`;
}
