// The byte formats of the topology and the routing table; see docs/internals/wire-protocol.md.
import {
  absentAs,
  type Codec,
  convert,
  decode,
  encode,
  flag,
  hex,
  list,
  oneOf,
  refine,
  struct,
  u16,
  utf8,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import { malformedFrame, unsupportedVersion } from '@flotilla/errors/internal';
import { decodedTableFault, type GroupPlacement, type RoutingTable } from './routing-table/routing-table.js';
import { KEYSPACE_MOVES } from './split/keyspace-moves.js';
import { type ClusterTopology, decodedNodeFault, type NodeInfo, TOPOLOGY_LIMITS } from './topology/topology.js';
import { VSHARD_COUNT } from './vshard/vshard.js';

const VERSION = 1;
/** A routing table with moves of keyspaces. */
const MOVES_VERSION = 2;
const TEXT = utf8(512);

const NODE = refine(
  struct<NodeInfo>({
    id: varint,
    name: absentAs('', TEXT),
    state: oneOf('state of a node', ['joining', 'active', 'draining', 'decommissioned', 'learner']),
    voter: flag,
    incarnation: hex(8),
    versions: struct({ min: u16, max: u16 }),
    addresses: list(TEXT, TOPOLOGY_LIMITS.addressesMax),
    spkiPins: list(hex(32), TOPOLOGY_LIMITS.spkiPinsMax),
  }),
  decodedNodeFault,
);

const TOPOLOGY = refine(
  struct<ClusterTopology>({ version: varint, lastNodeId: varint, nodes: sortedMap('nodes', NODE, ({ id }) => id) }),
  ({ lastNodeId, nodes }) => {
    const highest = [...nodes.keys()].at(-1) ?? 0;
    return highest > lastNodeId ? `node ${highest} is above the last id ${lastNodeId}` : undefined;
  },
);

const NODE_IDS = refine(list(varint), (ids) => orderFault('node ids', [0, ...ids]));

const GROUP = struct<GroupPlacement>({
  group: varint,
  incarnation: varint,
  confIndex: varint,
  voters: NODE_IDS,
  learners: NODE_IDS,
});

const TABLE_FIELDS = {
  version: varint,
  groups: sortedMap('groups', GROUP, ({ group }) => group),
  vshards: list(varint, VSHARD_COUNT),
};
const ROUTING_TABLE = refine<RoutingTable>(struct(TABLE_FIELDS), decodedTableFault);
const TABLE_WITH_MOVES = refine(struct({ ...TABLE_FIELDS, keyspaces: KEYSPACE_MOVES }), decodedTableFault);

export function encodeTopology(topology: ClusterTopology): Uint8Array {
  return encode(versioned(VERSION, TOPOLOGY), topology);
}

/** @throws {FlotillaError} MalformedFrame if any part is invalid; IncompatibleVersion */
export function decodeTopology(bytes: Uint8Array): ClusterTopology {
  return decodeVersioned('topology', TOPOLOGY, bytes);
}

/** Encodes one node in the same form as in a topology, for commands that contain a node. */
export function encodeNodeInfo(node: NodeInfo): Uint8Array {
  return encode(versioned(VERSION, NODE), node);
}

/** @throws {FlotillaError} MalformedFrame if any part is invalid; IncompatibleVersion */
export function decodeNodeInfo(bytes: Uint8Array): NodeInfo {
  return decodeVersioned('node', NODE, bytes);
}

export function encodeRoutingTable(table: RoutingTable): Uint8Array {
  const { keyspaces } = table;
  if (keyspaces === undefined) return encode(versioned(VERSION, ROUTING_TABLE), table);
  return encode(versioned(MOVES_VERSION, TABLE_WITH_MOVES), { ...table, keyspaces });
}

/** @throws {FlotillaError} MalformedFrame if any part is invalid; IncompatibleVersion */
export function decodeRoutingTable(bytes: Uint8Array): RoutingTable {
  if ((bytes[0] ?? 0) < MOVES_VERSION) return decodeVersioned('routing table', ROUTING_TABLE, bytes);
  return decodeVersioned('routing table', TABLE_WITH_MOVES, bytes, MOVES_VERSION);
}

function decodeVersioned<T>(what: string, codec: Codec<T>, bytes: Uint8Array, version: number = VERSION): T {
  const format = versioned(version, codec, unsupportedVersion(what, version, 'Upgrade the older side'));
  return decode(format, bytes, (cause) => {
    const reason = `${what}: ${cause.message}`;
    return malformedFrame(reason, { message: `${reason}. Nothing of it was used`, cause });
  });
}

/** A map that is stored as the list of its values, which contain their keys and ascend by them. */
function sortedMap<T>(what: string, item: Codec<T>, keyOf: (item: T) => number): Codec<ReadonlyMap<number, T>> {
  return convert(
    refine(list(item), (items) => orderFault(what, items.map(keyOf))),
    (items): ReadonlyMap<number, T> => new Map(items.map((each) => [keyOf(each), each])),
    (map) => [...map.values()],
  );
}

function orderFault(what: string, ids: readonly number[]): string | undefined {
  const at = ids.findIndex((id, place) => id <= (ids[place - 1] ?? -1));
  return at < 0 ? undefined : `${what} are not ascending: ${ids[at]} after ${ids[at - 1]}`;
}
