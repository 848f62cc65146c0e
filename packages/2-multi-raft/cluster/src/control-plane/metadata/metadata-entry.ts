import {
  blob,
  type Codec,
  decode,
  encode,
  flag,
  list,
  optional,
  struct,
  union,
  varint,
} from '@flotilla/bytes/internal';
import { malformed, unsupportedVersion } from '@flotilla/errors/internal';
import type { AdmissionRequest, ClusterTopology, KeyspaceRange, RoutingTable } from '@flotilla/routing';
import { type GroupTarget, KEYSPACE_RANGE } from '@flotilla/routing/internal';
import { ACCESS_CHANGE, type AccessChange, isSpiffeChange } from './access-state.js';
import {
  ADMISSION_REQUEST,
  type ClusterChange,
  IDS,
  MEMBERSHIP,
  ROUTING_CHANGE,
  TOPOLOGY_CHANGE,
} from './cluster-change.js';
import {
  CLUSTER_ID,
  CORDON_REASON,
  type CordonReason,
  GROUP_REPAIRS,
  type GroupRepair,
  ROUTING_TABLE,
  TOPOLOGY,
} from './metadata-state.js';

/** The steps of a split in group 0's log. */
export type SplitEntry =
  /** Reserves a child for these vShards. The result is the child's id. */
  | { readonly kind: 'split-begin'; readonly parent: number; readonly vshards: readonly number[] }
  /** The same for a split between keyspaces. */
  | { readonly kind: 'split-keyspaces'; readonly parent: number; readonly keyspaces: KeyspaceRange }
  /** A quorum of the child has its first state on disk: the routing names the child from here on. */
  | { readonly kind: 'split-route'; readonly child: number }
  /** The parent has released the fork: both groups may move and split again. */
  | { readonly kind: 'split-end'; readonly child: number };

/** The steps of a repair in group 0's log. */
export type RepairEntry =
  /** Takes the lost nodes out of the cluster, and gives each group its voter. Planned at these versions. */
  | {
      readonly kind: 'repair-begin';
      readonly topologyVersion: number;
      readonly routingVersion: number;
      readonly targets: readonly GroupTarget[];
      readonly lostNodes: readonly number[];
      readonly repairs: readonly GroupRepair[];
    }
  /** The voter has the snapshot at `index` on its disk, and leads the group. Repeating it changes nothing. */
  | { readonly kind: 'repair-end'; readonly group: number; readonly index: number };

/**
 * As `departure`, but the targets are only those that need no copy. The rebalancer plans the others, a few at a time.
 */
interface GradualDeparture {
  readonly kind: 'gradual-departure';
  readonly node: number;
  /** The node that should take its replicas; 0: any. */
  readonly replacement: number;
  readonly topologyVersion: number;
  readonly targets: readonly GroupTarget[];
}

/** An entry that takes nodes out of the cluster. */
export type RemovalStep = GradualDeparture | Extract<RepairEntry, { kind: 'repair-begin' }>;

/** Changes token keys or revocations. A `revocation` has the limits of cluster level 12. */
export type AccessEntry =
  | { readonly kind: 'access'; readonly change: AccessChange }
  | { readonly kind: 'revocation'; readonly change: AccessChange };

/** One command of group 0. */
export type MetadataEntry =
  | ClusterChange
  | SplitEntry
  | RepairEntry
  /** The first command of a cluster after its first epoch bump: the founder's initial state. */
  | {
      readonly kind: 'found';
      readonly clusterId: string;
      readonly replicationFactor: number;
      readonly topology: ClusterTopology;
      readonly routing: RoutingTable;
    }
  /** The first command of each new leader of group 0. */
  | { readonly kind: 'epoch-bump'; readonly node: number }
  /**
   * Raises the cluster level. `nodes` is the number of nodes, past ones included, that the leader knew when it asked
   * them all. If a node was admitted since, nothing changes, because it may not support the level.
   */
  | { readonly kind: 'level'; readonly level: number; readonly nodes: number }
  /**
   * Drains a node and then removes it. The leader of group 0 planned the targets at `topologyVersion`; replicas only
   * check that this version is still current.
   */
  | {
      readonly kind: 'departure';
      readonly node: number;
      readonly topologyVersion: number;
      readonly targets: readonly GroupTarget[];
    }
  | GradualDeparture
  /** Applies the step, and revokes the keys of its nodes once they have left. */
  | { readonly kind: 'revoking'; readonly step: RemovalStep }
  /** Says whether a node joins again after a removal, and so needs its keys. */
  | { readonly kind: 'rejoins'; readonly node: number; readonly rejoins: boolean }
  /** Keeps a node from leading, or with no reason lets it lead again. Decided at this version. */
  | {
      readonly kind: 'cordon';
      readonly node: number;
      readonly reason: CordonReason | undefined;
      readonly topologyVersion: number;
    }
  /** An operator's cordon that ends at this time, in ms since 1970. */
  | { readonly kind: 'timed-cordon'; readonly node: number; readonly untilMs: number; readonly topologyVersion: number }
  /** Keeps the rebalancer from starting moves and splits, or lets it go on. */
  | { readonly kind: 'pause'; readonly isPaused: boolean }
  /**
   * Sets new targets for groups. The leader of group 0 planned them at these versions; replicas only check that the
   * versions are still current.
   */
  | {
      readonly kind: 'placement';
      readonly topologyVersion: number;
      readonly routingVersion: number;
      readonly targets: readonly GroupTarget[];
      /** A draining node that stays after all; 0: none. */
      readonly kept: number;
    }
  /** Sets the replication factor, with the targets that were planned for it as for `placement`. */
  | {
      readonly kind: 'replication-factor';
      readonly replicationFactor: number;
      readonly topologyVersion: number;
      readonly routingVersion: number;
      readonly targets: readonly GroupTarget[];
    }
  /** As `admit`, but a new node enters no group. */
  | { readonly kind: 'admit-empty'; readonly request: AdmissionRequest }
  | AccessEntry
  /** A backup was completed at this time, in ms since 1970. */
  | { readonly kind: 'backup'; readonly wallClockMs: number }
  /** Lets the cluster have databases. `nodes` are those that are known to keep files. */
  | { readonly kind: 'databases'; readonly nodes: readonly number[] }
  /** Applies all changes, or none if one is refused. */
  | { readonly kind: 'batch'; readonly changes: readonly ClusterChange[] }
  /** Opaque bytes for the user's state machine in group 0. */
  | { readonly kind: 'user'; readonly command: Uint8Array };

/** An entry's format version is the cluster level that it needs. Earlier releases see by it that they are too old. */
const VERSION = 12;

/**
 * A level is stored as the report of a group that cannot exist. Every release reads such a report, so a replica that
 * was downgraded just as the level rose does not stop at the entry.
 */
const LEVEL_GROUP = 2 ** 52;

const CHANGES = {
  topology: [1, { change: TOPOLOGY_CHANGE }],
  routing: [2, { change: ROUTING_CHANGE }],
  membership: [3, { membership: MEMBERSHIP }],
} as const;
const TARGETS = list(struct<GroupTarget>({ group: varint, voters: IDS, learners: IDS }));
const PLAN = { topologyVersion: varint, routingVersion: varint, targets: TARGETS };
const REMOVAL_STEPS = {
  'repair-begin': [14, { ...PLAN, lostNodes: IDS, repairs: GROUP_REPAIRS }],
  'gradual-departure': [19, { node: varint, replacement: varint, topologyVersion: varint, targets: TARGETS }],
} as const;

/** The tags are in the log: never change or reuse one. */
const STORED_ENTRY = union('kind', {
  ...CHANGES,
  ...REMOVAL_STEPS,
  found: [4, { clusterId: CLUSTER_ID, replicationFactor: varint, topology: TOPOLOGY, routing: ROUTING_TABLE }],
  'epoch-bump': [5, { node: varint }],
  batch: [6, { changes: list(union('kind', CHANGES)) }],
  user: [7, { command: blob() }],
  departure: [8, { node: varint, topologyVersion: varint, targets: TARGETS }],
  placement: [9, { ...PLAN, kept: varint }],
  'split-begin': [10, { parent: varint, vshards: IDS }],
  'split-keyspaces': [22, { parent: varint, keyspaces: KEYSPACE_RANGE }],
  'split-route': [11, { child: varint }],
  'split-end': [12, { child: varint }],
  'replication-factor': [13, { replicationFactor: varint, ...PLAN }],
  'repair-end': [15, { group: varint, index: varint }],
  'admit-empty': [16, { request: ADMISSION_REQUEST }],
  access: [17, { change: ACCESS_CHANGE }],
  backup: [18, { wallClockMs: varint }],
  cordon: [20, { node: varint, reason: optional(CORDON_REASON), topologyVersion: varint }],
  'timed-cordon': [23, { node: varint, untilMs: varint, topologyVersion: varint }],
  pause: [24, { isPaused: flag }],
  databases: [25, { nodes: IDS }],
  revoking: [26, { step: union('step of a removal', REMOVAL_STEPS) }],
  rejoins: [27, { node: varint, rejoins: flag }],
  revocation: [28, { change: ACCESS_CHANGE }],
});

const ENTRY: Codec<MetadataEntry> = {
  write: (writer, entry) => {
    writer.u8(versionOf(entry));
    STORED_ENTRY.write(writer, entry.kind === 'level' ? levelAsReport(entry.level, entry.nodes) : entry);
  },
  read: (reader) => {
    const version = reader.u8();
    if (version < 1 || version > VERSION) throw unsupportedVersion('a command of group 0', VERSION)(version);
    const entry = STORED_ENTRY.read(reader);
    if (versionOf(entry) !== version) reader.fail(`${entry.kind} in format version ${version}`);
    if (entry.kind !== 'membership' || entry.membership.group !== LEVEL_GROUP) return entry;
    return { kind: 'level', level: entry.membership.incarnation, nodes: entry.membership.confIndex };
  },
};

export function encodeMetadataEntry(entry: MetadataEntry): Uint8Array {
  return encode(ENTRY, entry);
}

/**
 * Reads a command of group 0.
 *
 * @throws {FlotillaError} MalformedFrame, or IncompatibleVersion for a command of a later version: group 0 then stops
 * on this node.
 */
export function decodeMetadataEntry(bytes: Uint8Array): MetadataEntry {
  return decode(ENTRY, bytes, malformed('command of group 0'));
}

function versionOf(entry: MetadataEntry): number {
  if (entry.kind === 'revoking' || entry.kind === 'rejoins' || entry.kind === 'revocation') return 12;
  if (entry.kind === 'databases') return 9;
  if (entry.kind === 'timed-cordon' || entry.kind === 'pause') return 8;
  if (entry.kind === 'gradual-departure' || entry.kind === 'cordon' || entry.kind === 'split-keyspaces') return 7;
  if (entry.kind === 'backup') return 6;
  if (entry.kind === 'access' && isSpiffeChange(entry.change)) return 5;
  const { kind } = entry;
  if (kind === 'replication-factor' || kind === 'admit-empty' || kind === 'access' || kind.startsWith('repair-'))
    return 3;
  return kind === 'departure' || kind === 'placement' || kind.startsWith('split-') ? 2 : 1;
}

function levelAsReport(level: number, nodes: number): ClusterChange {
  const membership = { group: LEVEL_GROUP, incarnation: level, confIndex: nodes, voters: [], learners: [] };
  return { kind: 'membership', membership };
}
