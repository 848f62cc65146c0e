import type { GroupNode } from '@flotilla/node/internal/server';
import { FeatureLevel } from '@flotilla/wire/internal';

/** The other members to which this one is connected. */
interface ConnectedMembers {
  /** Those that answer the requests of this release. */
  readonly current: readonly number[];
  /** Those that only send snapshots. */
  readonly earlier: readonly number[];
}

export function othersOf(node: GroupNode): ConnectedMembers {
  const levels = node
    .members()
    .map(({ id }) => ({ id, level: id === node.id ? 0 : (node.understoodLevelOf(id) ?? 0) }));
  const between = (least: number, below: number): number[] =>
    levels.filter(({ level }) => level >= least && level < below).map(({ id }) => id);
  return {
    current: between(FeatureLevel.sqliteReports, Infinity),
    earlier: between(FeatureLevel.healing, FeatureLevel.sqliteReports),
  };
}

export function votersOf(node: GroupNode): readonly number[] {
  return node.members().flatMap(({ id, voter }) => (voter ? [id] : []));
}
