import type { ClusterNode } from '@flotilla/cluster';
import { invalidCommand } from '@flotilla/protocol/internal';

type OptionalMembers = Pick<
  ClusterNode,
  | 'groupLoads'
  | 'reachableVoters'
  | 'quorumLink'
  | 'isDiskStuck'
  | 'reportQuota'
  | 'measureMemory'
  | 'fullVoterOf'
  | 'mayUse'
  | 'pendingSplits'
  | 'countRequest'
  | 'requestCounts'
  | 'sessionGeneration'
>;

/**
 * The part of `ClusterNode` that the endpoint needs. Members that came after the first release are optional. Without
 * them, a quota counts the stores of this node alone, and the newer admin operations are refused.
 */
export type EndpointNode = Pick<
  ClusterNode,
  | 'nodeId'
  | 'clusterId'
  | 'topology'
  | 'routing'
  | 'leaderHint'
  | 'groupStatus'
  | 'groupStatuses'
  | 'submit'
  | 'submitRead'
  | 'observe'
  | 'members'
  | 'transfer'
  | 'rebalance'
  | 'rebalanceLog'
  | 'serveClients'
  | 'status'
> &
  Partial<OptionalMembers & Pick<ClusterNode, 'split' | 'migrate' | 'repair' | 'setReplicationFactor'>>;

/** An `EndpointNode` with the optional members that reads and writes use. */
export type FullNode = EndpointNode & OptionalMembers;

const DEFAULTS: OptionalMembers = {
  groupLoads: () => [],
  reachableVoters: () => undefined,
  quorumLink: () => undefined,
  isDiskStuck: false,
  reportQuota: () => undefined,
  measureMemory: () => undefined,
  fullVoterOf: () => undefined,
  mayUse: () => true,
  pendingSplits: () => [],
  countRequest: () => undefined,
  requestCounts: () => [],
  sessionGeneration: () => 0,
};

/** Supplies the members that a node lacks. A `ClusterNode` lacks none, so its hot paths get no indirection. */
export function withDefaults(node: EndpointNode): FullNode {
  const defaults: Partial<FullNode> = DEFAULTS;
  if (Object.keys(DEFAULTS).every((name) => node[name as keyof FullNode] !== undefined)) return node as FullNode;
  return withFallback(node, (name) => defaults[name as keyof FullNode]);
}

/**
 * The node as admin handlers see it. It refuses an operation that it lacks, so a new one needs no line in this file.
 */
export function forAdmin(node: FullNode): ClusterNode {
  return withFallback(node, (name) => () => {
    throw invalidCommand('op', `this node does not support ${name}`);
  });
}

/** Not a copy: the node's getters change, and its methods may use private fields. */
function withFallback<Node extends object>(node: EndpointNode, fallback: (name: string) => unknown): Node {
  return new Proxy({} as Node, {
    get: (_, name: keyof EndpointNode): unknown => {
      // Only this member can be undefined without being absent.
      if (name === 'clusterId') return node.clusterId;
      const member = node[name] ?? fallback(name);
      return typeof member === 'function' ? member.bind(node) : member;
    },
  });
}
