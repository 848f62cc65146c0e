import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { InvariantViolation } from './invariant.js';

/**
 * The cluster level rises only when every member understands it. So a member that has never run this release is not
 * refused for its level, unless it was asked to leave. Returns the violation, if the refusal of `node` is one.
 */
export function levelRaisedEarly(cluster: SimulatedCluster, node: SimulatedNode): InvariantViolation | undefined {
  const { name, nodeId = 0 } = node;
  const isMember = cluster.readyNode()?.topology().nodes.get(nodeId)?.state === 'active';
  if (!isMember || cluster.upgraded.has(name) || cluster.admin.dismissed.has(nodeId)) return undefined;
  return new InvariantViolation(
    'level-understood-by-all',
    `the level rose, and ${name} has only run the first release`,
  );
}
