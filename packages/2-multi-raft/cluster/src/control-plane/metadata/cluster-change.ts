import { absentAs, type Codec, flag, hex, list, struct, u16, union, utf8, varint } from '@flotilla/bytes/internal';
import type { AdmissionRequest, GroupMembership } from '@flotilla/routing/internal';

/** A change of the nodes. */
export type TopologyChange =
  /** Admits a node, or updates the addresses of a member. A new node gets its id and its groups. */
  | { readonly kind: 'admit'; readonly request: AdmissionRequest; readonly learnerOf: readonly number[] }
  /** An admitted node has started to serve. */
  | { readonly kind: 'activate'; readonly node: number; readonly incarnation: string }
  /** Reserves an id for a new node. 0 means the next free one. */
  | { readonly kind: 'reserve'; readonly node: number }
  /** Only in stored logs: see `migrations/drain-entry.ts`. `reachable` is the proposer's view. */
  | {
      readonly kind: 'drain';
      readonly node: number;
      /** The node that takes its place; 0: any node that has room. */
      readonly replacement: number;
      readonly reachable: readonly number[];
    }
  /** Removes a drained node for good. */
  | { readonly kind: 'decommission'; readonly node: number }
  /** Pins and unpins public keys of a node: SHA-256 of the SubjectPublicKeyInfo, 64 hexadecimal digits each. */
  | {
      readonly kind: 'pin';
      readonly node: number;
      readonly add: readonly string[];
      readonly remove: readonly string[];
    };

/** A change of the routing table. */
export type RoutingChange = { readonly kind: 'move-vshard'; readonly vshard: number; readonly group: number };

/** A change of topology, routing or memberships: all that a batch may hold. */
export type ClusterChange =
  | { readonly kind: 'topology'; readonly change: TopologyChange }
  | { readonly kind: 'routing'; readonly change: RoutingChange }
  /** The leader of a group reports a conf change that it has applied. */
  | { readonly kind: 'membership'; readonly membership: GroupMembership };

/** Ids of nodes or groups, or vShards. */
export const IDS: Codec<readonly number[]> = list(varint);
/** SHA-256 hashes of public keys. */
export const PINS: Codec<readonly string[]> = list(hex(32));

const INCARNATION = hex(8);
const TEXT = utf8(512);

/** `decideAdmission` validates the values. */
export const ADMISSION_REQUEST: Codec<AdmissionRequest> = struct({
  id: varint,
  name: absentAs('', TEXT),
  incarnation: INCARNATION,
  voter: flag,
  versions: struct({ min: u16, max: u16 }),
  addresses: list(TEXT),
  spkiPins: PINS,
});

// The tags are in the log: never change or reuse one.
export const TOPOLOGY_CHANGE: Codec<TopologyChange> = union('change of the topology', {
  admit: [1, { request: ADMISSION_REQUEST, learnerOf: IDS }],
  activate: [2, { node: varint, incarnation: INCARNATION }],
  reserve: [3, { node: varint }],
  drain: [4, { node: varint, replacement: varint, reachable: IDS }],
  decommission: [5, { node: varint }],
  pin: [6, { node: varint, add: PINS, remove: PINS }],
});

export const ROUTING_CHANGE: Codec<RoutingChange> = union('change of the routing table', {
  'move-vshard': [1, { vshard: varint, group: varint }],
});

export const MEMBERSHIP: Codec<GroupMembership> = struct({
  group: varint,
  incarnation: varint,
  confIndex: varint,
  voters: IDS,
  learners: IDS,
});

/** Whether the ids are above 0 and strictly ascending. */
export function ascends(ids: readonly number[]): boolean {
  return ids.every((id, place) => id > (ids[place - 1] ?? 0));
}
