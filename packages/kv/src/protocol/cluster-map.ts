import { ByteReader, ByteWriter, equals } from '@flotilla/bytes';
import {
  type ClusterTopology,
  decodeRoutingTable,
  decodeTopology,
  encodeRoutingTable,
  encodeTopology,
  type RoutingTable,
} from '@flotilla/routing';
import { malformedAsFrame } from './command-codec.js';

const MAP_VERSION = 1;
const CLUSTER_ID_CHARACTERS = 32;

/** The last known leader of a group. */
export interface GroupLeader {
  readonly group: number;
  readonly node: number;
}

/** One node's view of the cluster, which clients use for routing. It may be stale. */
export interface ClusterMap {
  /** The node that answered; 0: it has no id yet. */
  readonly nodeId: number;
  /** 32 hexadecimal digits; undefined until the node belongs to a cluster. */
  readonly clusterId: string | undefined;
  readonly routing: RoutingTable;
  readonly topology: ClusterTopology;
  /** Ascending by group; a group of which no leader is known is absent. */
  readonly leaders: readonly GroupLeader[];
}

/** The encoded tables of the last maps: all clients ask for the same ones, again and again. */
const encodedRouting = new WeakMap<RoutingTable, Uint8Array>();
const encodedTopology = new WeakMap<ClusterTopology, Uint8Array>();

/** The bytes of a map. Its tables must not change afterwards. */
export function encodeClusterMap(map: ClusterMap): Uint8Array {
  const writer = new ByteWriter(4_096);
  writer.u8(MAP_VERSION);
  writer.varint(map.nodeId);
  writer.string(map.clusterId ?? '');
  writer.bytes(encodedOnce(encodedRouting, map.routing, encodeRoutingTable));
  writer.bytes(encodedOnce(encodedTopology, map.topology, encodeTopology));
  writer.varint(map.leaders.length);
  for (const { group, node } of map.leaders) {
    writer.varint(group);
    writer.varint(node);
  }
  return writer.take();
}

function encodedOnce<T extends object>(
  known: WeakMap<T, Uint8Array>,
  table: T,
  encode: (table: T) => Uint8Array,
): Uint8Array {
  let bytes = known.get(table);
  if (bytes === undefined) known.set(table, (bytes = encode(table)));
  return bytes;
}

/** A client that waits for a leader asks for the map every few ms, and its tables are nearly always the same. */
const readRouting = /* @__PURE__ */ rememberingLast(decodeRoutingTable);
const readTopology = /* @__PURE__ */ rememberingLast(decodeTopology);

function rememberingLast<T>(decode: (bytes: Uint8Array) => T): (bytes: Uint8Array) => T {
  let last: readonly [bytes: Uint8Array, table: T] | undefined;
  return (bytes) => {
    if (last === undefined || !equals(last[0], bytes)) last = [new Uint8Array(bytes), decode(bytes)];
    return last[1];
  };
}

/**
 * Decodes a map. Maps may share their tables, so do not change them.
 *
 * @throws {FlotillaError} MalformedFrame, IncompatibleVersion
 */
export function decodeClusterMap(bytes: Uint8Array): ClusterMap {
  const reader = new ByteReader(bytes);
  try {
    const version = reader.u8();
    if (version !== MAP_VERSION) reader.fail(`map of version ${version}`);
    const nodeId = reader.varint();
    const clusterId = reader.string(CLUSTER_ID_CHARACTERS);
    const routing = readRouting(reader.bytes());
    const topology = readTopology(reader.bytes());
    const leaders: GroupLeader[] = [];
    for (let left = reader.count(2); left > 0; left--) leaders.push({ group: reader.varint(), node: reader.varint() });
    reader.end();
    return { nodeId, clusterId: clusterId === '' ? undefined : clusterId, routing, topology, leaders };
  } catch (error) {
    throw malformedAsFrame(error, 'cluster map');
  }
}
