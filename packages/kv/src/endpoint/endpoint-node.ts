import type { ClusterNode } from '@flotilla/cluster';
import { invalidArgument } from '../protocol/command-check.js';

type OptionalMembers = Pick<
  ClusterNode,
  | 'groupLoads'
  | 'reachableVoters'
  | 'isDiskStuck'
  | 'reportQuota'
  | 'measureMemory'
  | 'fullVoterOf'
  | 'mayUse'
  | 'split'
  | 'migrate'
  | 'repair'
  | 'setReplicationFactor'
  | 'pendingSplits'
  | 'countRequest'
  | 'requestCounts'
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
  Partial<OptionalMembers>;

/** An `EndpointNode` with all its optional members. */
export type FullNode = EndpointNode & OptionalMembers;

const unsupported = (op: string) => (): never => {
  throw invalidArgument('op', `this node does not support ${op}`);
};

const DEFAULTS: OptionalMembers = {
  groupLoads: () => [],
  reachableVoters: () => undefined,
  isDiskStuck: false,
  reportQuota: () => undefined,
  measureMemory: () => undefined,
  fullVoterOf: () => undefined,
  mayUse: () => true,
  split: unsupported('split'),
  migrate: unsupported('migrate'),
  repair: unsupported('repair'),
  setReplicationFactor: unsupported('setReplicationFactor'),
  pendingSplits: () => [],
  countRequest: () => undefined,
  requestCounts: () => [],
};

/** Supplies the members that a node lacks. A `ClusterNode` lacks none, so its hot paths get no indirection. */
export function withDefaults(node: EndpointNode): FullNode {
  const defaults: Partial<FullNode> = DEFAULTS;
  if (Object.keys(DEFAULTS).every((name) => node[name as keyof FullNode] !== undefined)) return node as FullNode;
  // Not a copy: the node's getters change, and its methods may use private fields.
  return new Proxy({} as FullNode, {
    get: (_, name: keyof FullNode): unknown => {
      const member = node[name] ?? defaults[name];
      return typeof member === 'function' ? member.bind(node) : member;
    },
  });
}
