import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { isAdvertisable } from '../address/address.js';

/**
 * State of a node. `joining`: admitted but not in use yet. `active`: a full member. `draining`: its replicas are being
 * moved away. `decommissioned`: gone for good; its id is never reused. `learner`: a member that never votes.
 */
export type NodeState = 'joining' | 'active' | 'draining' | 'decommissioned' | 'learner';

/** Versions from `min` to `max`, inclusive. */
export interface WireVersionRange {
  readonly min: number;
  readonly max: number;
}

/** A node of the cluster. */
export interface NodeInfo {
  /** At least 1; never assigned twice. */
  readonly id: number;
  readonly name: string | undefined;
  /**
   * Canonical URLs at which others can dial it, at most 16. Empty: reachable only over connections that it opened
   * itself.
   */
  readonly addresses: readonly string[];
  readonly state: NodeState;
  /** The incarnation of its disk: 16 lower-case hexadecimal digits. */
  readonly incarnation: string;
  /** Whether it may vote. If false, it is a permanent learner and does not count for replication or placement. */
  readonly voter: boolean;
  /** Wire versions that it supports. */
  readonly versions: WireVersionRange;
  /**
   * SHA-256 of the public keys that it may use: 64 lower-case hexadecimal digits each, at most 8. Empty: not pinned.
   */
  readonly spkiPins: readonly string[];
}

/** All current and former nodes. Immutable: every change creates a topology with the next version. */
export interface ClusterTopology {
  /** Increases by one with each change; 0: the empty topology. */
  readonly version: number;
  /** The highest id that has been assigned. */
  readonly lastNodeId: number;
  /** By id, ascending. */
  readonly nodes: ReadonlyMap<number, NodeInfo>;
}

/** Limits per node. */
export const TOPOLOGY_LIMITS = { addressesMax: 16, spkiPinsMax: 8, nameCharactersMax: 64 } as const;

/** The possible next states. A drain can be cancelled; a decommissioned node stays decommissioned. */
const NEXT_STATES: Readonly<Record<NodeState, readonly NodeState[]>> = {
  joining: ['active', 'learner', 'decommissioned'],
  active: ['draining', 'decommissioned'],
  learner: ['draining', 'decommissioned'],
  draining: ['active', 'learner', 'decommissioned'],
  decommissioned: [],
};

/** The initial topology: no nodes, version 0. */
export const EMPTY_TOPOLOGY: ClusterTopology = { version: 0, lastNodeId: 0, nodes: new Map() };

/**
 * Adds a node or replaces its entry. Returns the same topology if nothing changes.
 *
 * @throws {FlotillaError} InvalidArgument for an invalid node, a different incarnation of a known id, or an impossible
 * change of state.
 */
export function withNode(topology: ClusterTopology, node: NodeInfo): ClusterTopology {
  const fault = nodeFault(node);
  if (fault !== undefined) throw invalidTopologyChange('node', fault);
  const known = topology.nodes.get(node.id);
  if (known !== undefined) {
    if (sameNode(known, node)) return topology;
    if (known.incarnation !== node.incarnation)
      throw invalidTopologyChange('incarnation', `node ${node.id} has another incarnation`);
    if (known.state !== node.state) checkStateChange(known, node.state);
  }
  const others = [...topology.nodes.values()].filter((other) => other.id !== node.id);
  const nodes = [...others, node].sort((a, b) => a.id - b.id);
  return {
    version: topology.version + 1,
    lastNodeId: Math.max(topology.lastNodeId, node.id),
    nodes: new Map(nodes.map((each) => [each.id, each])),
  };
}

/**
 * Changes the state of a node. Returns the same topology if it already has that state.
 *
 * @throws {FlotillaError} InvalidArgument for an unknown node or an impossible change of state
 */
export function withNodeState(topology: ClusterTopology, id: number, state: NodeState): ClusterTopology {
  return withNode(topology, { ...knownNode(topology, id), state });
}

/**
 * Replaces the addresses of a node. Returns the same topology if they are the same.
 *
 * @throws {FlotillaError} InvalidArgument for an unknown node or an invalid address
 */
export function withNodeAddresses(
  topology: ClusterTopology,
  id: number,
  addresses: readonly string[],
): ClusterTopology {
  return withNode(topology, { ...knownNode(topology, id), addresses });
}

/** The nodes in one of the given states, by id. */
export function nodesInState(topology: ClusterTopology, ...states: readonly NodeState[]): NodeInfo[] {
  return [...topology.nodes.values()].filter((node) => states.includes(node.state));
}

/** The node with this incarnation; undefined if there is none. */
export function nodeOfIncarnation(topology: ClusterTopology, incarnation: string): NodeInfo | undefined {
  for (const node of topology.nodes.values()) if (node.incarnation === incarnation) return node;
  return undefined;
}

/** The first error in a node's entry; undefined if it is valid. */
export function nodeFault(node: NodeInfo): string | undefined {
  const { id, addresses, incarnation, spkiPins } = node;
  if (!Object.hasOwn(NEXT_STATES, node.state)) return `node ${id} has the unknown state ${node.state}`;
  if (!/^[0-9a-f]{16}$/.test(incarnation)) return `node ${id} has an incarnation that is not 16 hexadecimal digits`;
  if (addresses.length > TOPOLOGY_LIMITS.addressesMax) return `node ${id} has ${addresses.length} addresses`;
  if (spkiPins.length > TOPOLOGY_LIMITS.spkiPinsMax) return `node ${id} has ${spkiPins.length} pins`;
  if (!spkiPins.every((pin) => /^[0-9a-f]{64}$/.test(pin))) return `node ${id} has a pin that is not 32 bytes`;
  return decodedNodeFault(node);
}

/** The same for an entry that was decoded. Its format cannot hold the other errors. */
export function decodedNodeFault({ id, name, addresses, versions }: NodeInfo): string | undefined {
  if (!Number.isSafeInteger(id) || id < 1) return `node id must be an integer ≥ 1, got ${id}`;
  if (name !== undefined && (name.length === 0 || name.length > TOPOLOGY_LIMITS.nameCharactersMax)) {
    return `the name of node ${id} must have 1 to ${TOPOLOGY_LIMITS.nameCharactersMax} characters, got ${name.length}`;
  }
  if (!isVersion(versions.min) || !isVersion(versions.max) || versions.max < versions.min) {
    return `node ${id} has an invalid version range: ${versions.min} to ${versions.max}`;
  }
  for (const address of addresses) {
    if (!isAdvertisable(address)) return `node ${id} has a bad address ${JSON.stringify(address)}`;
  }
  return undefined;
}

function isVersion(version: number): boolean {
  return Number.isInteger(version) && version >= 1 && version <= 0xffff;
}

function sameNode(a: NodeInfo, b: NodeInfo): boolean {
  return (
    a.name === b.name &&
    a.state === b.state &&
    a.incarnation === b.incarnation &&
    a.voter === b.voter &&
    a.versions.min === b.versions.min &&
    a.versions.max === b.versions.max &&
    sameTexts(a.addresses, b.addresses) &&
    sameTexts(a.spkiPins, b.spkiPins)
  );
}

function sameTexts(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, at) => text === b[at]);
}

function checkStateChange(node: NodeInfo, state: NodeState): void {
  if (NEXT_STATES[node.state].includes(state)) return;
  throw invalidTopologyChange('state', `node ${node.id} is ${node.state} and cannot become ${state}`);
}

function knownNode(topology: ClusterTopology, id: number): NodeInfo {
  const node = topology.nodes.get(id);
  if (node === undefined) throw invalidTopologyChange('node', `there is no node ${id}`);
  return node;
}

function invalidTopologyChange(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `the topology was not changed: ${reason}` });
}
