import {
  absentAs,
  type Codec,
  decode,
  embedded,
  encode,
  equals,
  type Fields,
  list,
  struct,
  utf8,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import type { ClusterTopology, RoutingTable } from '@flotilla/routing';
import { decodeRoutingTable, decodeTopology, encodeRoutingTable, encodeTopology } from '@flotilla/routing/internal';
import { unreadable } from './command-codec.js';

const MAP_VERSION = 1;
/** A map with generations, for the clients that ask for it in their hello. */
const GENERATIONS_VERSION = 2;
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
  /** What a write must name to open its session, for each group of which that is known. */
  readonly generations?: readonly { readonly group: number; readonly generation: number }[];
}

export const MAP_PARTS: Fields<Required<ClusterMap>> = {
  nodeId: varint,
  clusterId: absentAs('', utf8(CLUSTER_ID_CHARACTERS)),
  routing: cachedTable(encodeRoutingTable, decodeRoutingTable),
  topology: cachedTable(encodeTopology, decodeTopology),
  leaders: list(struct({ group: varint, node: varint })),
  generations: list(struct({ group: varint, generation: varint })),
};
const { generations: _, ...FIRST_PARTS } = MAP_PARTS;
const CLUSTER_MAP = versioned(MAP_VERSION, struct<Omit<ClusterMap, 'generations'>>(FIRST_PARTS));
const MAP_WITH_GENERATIONS = versioned(GENERATIONS_VERSION, struct(MAP_PARTS));

/** Encodes a map. Its tables must not change afterwards. */
export function encodeClusterMap(map: ClusterMap): Uint8Array {
  const { generations } = map;
  return generations === undefined ? encode(CLUSTER_MAP, map) : encode(MAP_WITH_GENERATIONS, { ...map, generations });
}

/**
 * Decodes a map. Maps may share their tables, so do not change them.
 *
 * @throws {FlotillaError} MalformedFrame, IncompatibleVersion
 */
export function decodeClusterMap(bytes: Uint8Array): ClusterMap {
  const failed = unreadable('cluster map');
  return bytes[0] === MAP_VERSION ? decode(CLUSTER_MAP, bytes, failed) : decode(MAP_WITH_GENERATIONS, bytes, failed);
}

/** A client that waits for a leader asks for the map every few ms, and its tables are nearly always the same. */
function cachedTable<T extends object>(toBytes: (table: T) => Uint8Array, toTable: (bytes: Uint8Array) => T): Codec<T> {
  const encoded = new WeakMap<T, Uint8Array>();
  let last: readonly [bytes: Uint8Array, table: T] | undefined;
  return embedded(
    (table) => {
      let bytes = encoded.get(table);
      if (bytes === undefined) encoded.set(table, (bytes = toBytes(table)));
      return bytes;
    },
    (bytes) => {
      if (last === undefined || !equals(last[0], bytes)) last = [new Uint8Array(bytes), toTable(bytes)];
      return last[1];
    },
  );
}
