// A client says which map it has, and gets only the parts that differ.
import { crc32c } from '@flotilla/bytes';
import { type Codec, decode, encode, merge, optionalFields, struct, u32, varint } from '@flotilla/bytes/internal';
import { type ClusterMap, MAP_PARTS } from './cluster-map.js';
import { unreadable } from './command-codec.js';

/** What a client has: the versions of the tables, and checksums of the lists, which have no versions. */
export interface MapSummary {
  readonly clusterId: string | undefined;
  readonly routing: number;
  readonly topology: number;
  readonly leaders: number;
  readonly generations: number;
}

const { nodeId, clusterId, ...PARTS } = MAP_PARTS;

export const MAP_SUMMARY: Codec<MapSummary> = struct<MapSummary>({
  clusterId,
  routing: varint,
  topology: varint,
  leaders: u32,
  generations: u32,
});

const MAP_CHANGES = merge(struct({ nodeId, clusterId }), optionalFields(PARTS));

export function summaryOfMap(map: ClusterMap): MapSummary {
  return {
    clusterId: map.clusterId,
    routing: map.routing.version,
    topology: map.topology.version,
    leaders: crc32c(encode(PARTS.leaders, map.leaders)),
    generations: crc32c(encode(PARTS.generations, map.generations ?? [])),
  };
}

/** The parts of a map that the client lacks. It keeps a table that is newer than the server's. */
export function encodeMapChanges(map: ClusterMap, known: MapSummary): Uint8Array {
  const own = summaryOfMap(map);
  const isOther = own.clusterId !== known.clusterId;
  return encode(MAP_CHANGES, {
    nodeId: map.nodeId,
    clusterId: map.clusterId,
    routing: isOther || own.routing > known.routing ? map.routing : undefined,
    topology: isOther || own.topology > known.topology ? map.topology : undefined,
    leaders: own.leaders === known.leaders ? undefined : map.leaders,
    generations: own.generations === known.generations ? undefined : (map.generations ?? []),
  });
}

/** The server's map. @param known The map that the request has summed up @throws {FlotillaError} MalformedFrame */
export function applyMapChanges(bytes: Uint8Array, known: ClusterMap): ClusterMap {
  const changes = decode(MAP_CHANGES, bytes, unreadable('cluster map'));
  const { routing = known.routing, topology = known.topology, leaders = known.leaders } = changes;
  return { ...changes, routing, topology, leaders, generations: changes.generations ?? known.generations ?? [] };
}
