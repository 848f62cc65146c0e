import { limitExceeded } from '@flotilla/errors/internal';
import type { ClusterTopology, NodeInfo } from '@flotilla/routing';

/** Each server exchanges heartbeats with every other node, so their cost grows with the square of this number. */
export const SERVERS_MAX = 64;
/** Includes learners without an address, such as pages, which cannot connect to each other. */
export const NODES_MAX = 1024;

/** The fields of a node that the limits depend on. */
export type CountedNode = Pick<NodeInfo, 'incarnation' | 'voter' | 'addresses'>;

/**
 * Refuses a new node if the cluster is full. The leader checks this before it proposes, because `apply` must decide
 * alike in all releases. A known node always passes, even if the cluster grew beyond the limits before they existed.
 *
 * @param proposed Joiners whose admission is proposed and not applied yet
 * @throws {FlotillaError} LimitExceeded
 */
export function checkNodeLimits(topology: ClusterTopology, proposed: Iterable<CountedNode>, joiner: CountedNode): void {
  // A server that has lost its disk takes the address of its former node, and then replaces it.
  const isSucceeded = ({ addresses, incarnation }: NodeInfo): boolean =>
    incarnation !== joiner.incarnation && addresses.some((address) => joiner.addresses.includes(address));
  const present = [...topology.nodes.values()].filter(({ state }) => state !== 'decommissioned');
  const succeeded = present.find(isSucceeded);
  const members = present.filter((node) => node !== succeeded);
  const nodes = new Map([...members, ...proposed].map((node) => [node.incarnation, node]));
  if (nodes.has(joiner.incarnation)) return;
  if (isServer(joiner)) checkRoom('servers', [...nodes.values()].filter(isServer).length, SERVERS_MAX);
  checkRoom('nodes', nodes.size, NODES_MAX);
}

function isServer({ voter, addresses }: CountedNode): boolean {
  return voter || addresses.length > 0;
}

function checkRoom(what: string, count: number, maximum: number): void {
  if (count < maximum) return;
  throw limitExceeded(
    `${what} of a cluster`,
    maximum,
    count + 1,
    `the cluster has ${count} ${what}, and the limit is ${maximum}. Take one out first (members remove)`,
  );
}
