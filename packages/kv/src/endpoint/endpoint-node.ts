import type { ClusterNode } from '@flotilla/cluster';

/**
 * What the endpoint needs of a node: a part of `ClusterNode`. Without what is optional, a quota counts the stores of
 * this node alone.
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
  Partial<
    Pick<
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
    >
  >;
