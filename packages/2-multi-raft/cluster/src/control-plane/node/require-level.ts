import { incompatibleVersion, notReady } from '@flotilla/errors/internal';
import { levelSupport } from '../metadata/cluster-level.js';
import type { NodeLifecycle } from './node-lifecycle.js';

/** @throws {FlotillaError} IncompatibleVersion if a connected member holds the level back, or else NotReady */
export function requireLevel(node: NodeLifecycle, feature: string, needed: number): void {
  const { peers } = node.requireMember();
  const { level, topology } = node.view.state;
  if (level >= needed) return;
  const needs = `${feature} needs cluster level ${needed}, and the cluster is at level ${level}`;
  const { heldBackBy } = levelSupport(topology, needed, (id) => peers.understoodLevelOf(id));
  const older = heldBackBy.filter((id) => peers.understoodLevelOf(id) !== undefined);
  if (older.length === 0) throw notReady(`${needs}. The level rises once all members are connected`);
  const advice = `Upgrade node ${older.join(', ')}, or raise its maxClusterLevel`;
  throw incompatibleVersion(`${needed}`, `${level}`, `${needs}. ${advice}`);
}
