import {
  type Codec,
  convert,
  decode,
  embedded,
  encode,
  flag,
  hex,
  list,
  mapOf,
  merge,
  oneOf,
  optional,
  refine,
  struct,
  varint,
} from '@flotilla/bytes/internal';
import { malformed, unsupportedVersion } from '@flotilla/errors/internal';
import type { ClusterTopology, GroupPlacement, RoutingTable, Split } from '@flotilla/routing';
import {
  decodeRoutingTable,
  decodeTopology,
  EMPTY_ROUTING_TABLE,
  EMPTY_TOPOLOGY,
  encodeRoutingTable,
  encodeTopology,
  SPLIT,
} from '@flotilla/routing/internal';
import {
  ACCESS_STATE,
  type AccessState,
  EMPTY_ACCESS,
  hasRevokedIds,
  isEmptyAccess,
  SPIFFE_IDS,
} from './access-state.js';
import { ascends, IDS } from './cluster-change.js';

/** A split that has begun and not ended. It cannot be cancelled. */
export interface PendingSplit extends Split {
  readonly parent: number;
}

const SOURCES = ['replica', 'parent', 'none'] as const;

/** A group that lost its majority, and starts again with one voter. */
export interface GroupRepair {
  readonly group: number;
  /** The only voter. */
  readonly node: number;
  /** The other survivors. They keep their logs until the voter has replaced them. */
  readonly learners: readonly number[];
  /** Where the voter finds the data: in its replica, in its replica of the group's parent, or nowhere. */
  readonly source: (typeof SOURCES)[number];
  /** The position of the snapshot that starts the new history. Both are above those of every old replica. */
  readonly index: number;
  readonly term: number;
}

export const GROUP_REPAIRS: Codec<readonly GroupRepair[]> = list(
  struct({
    group: varint,
    node: varint,
    learners: IDS,
    source: oneOf('source of a repair', SOURCES),
    index: varint,
    term: varint,
  }),
);

const CORDON_REASONS = ['operator', 'slow-disk', 'freezes'] as const;

/** Why a node must not lead: an operator has said so, its disk is far slower than the others, or it keeps freezing. */
export type CordonReason = (typeof CORDON_REASONS)[number];

export const CORDON_REASON: Codec<CordonReason> = oneOf('reason of a cordon', CORDON_REASONS);

const KEY_MARKS = ['keep', 'revoke'] as const;

/** What becomes of a node's keys when it leaves: it needs them to join again, or an operator is removing it. */
export type KeyMark = (typeof KEY_MARKS)[number];

/** The replicated state of group 0. Immutable: every command produces a new one. */
export interface MetadataState {
  /** The index of the last applied command; 0: none. */
  readonly index: number;
  /** 32 hexadecimal digits; undefined until the founding command was applied. */
  readonly clusterId: string | undefined;
  /** Voters that each data group settles at; 0 until the founding command was applied. */
  readonly replicationFactor: number;
  /** The cluster epoch: it rises with each new leader of group 0. */
  readonly epoch: number;
  /** The term of group 0 in which the epoch was last bumped. */
  readonly epochTerm: number;
  readonly topology: ClusterTopology;
  /** Where groups live, as their leaders last reported. Quorums follow each group's own configuration, never this. */
  readonly routing: RoutingTable;
  /** The intended members of each group. The placement driver moves groups towards them. `confIndex` is 0. */
  readonly targets: ReadonlyMap<number, GroupPlacement>;
  /**
   * The cluster level. Formats that need a higher one must not be written yet. It never falls. `apply` must not depend
   * on it.
   */
  readonly level: number;
  /** Oldest first. A group takes part in at most one. */
  readonly splits: readonly PendingSplit[];
  /** Repairs that have begun and not ended, at most one for each group. */
  readonly repairs: readonly GroupRepair[];
  readonly access: AccessState;
  /** The SPIFFE ids that a node may show, by node. They belong to the topology, so a backup does not hold them. */
  readonly spiffeIds: ReadonlyMap<number, readonly string[]>;
  /** When the last backup was completed, in ms since 1970. Absent before the first. */
  readonly lastBackupMs?: number;
  /** The nodes that lead no group if another voter can. */
  readonly cordons: ReadonlyMap<number, CordonReason>;
  /** When an operator's cordon ends, in ms since 1970, by node. Until then the node is not replaced. */
  readonly cordonEnds: ReadonlyMap<number, number>;
  /** Whether the rebalancer must not start moves and splits. */
  readonly movesPaused: boolean;
  /** The node that should take the replicas of a draining node, by draining node. */
  readonly replacements: ReadonlyMap<number, number>;
  /** Once it is set, all replicas of data groups keep files, and no group is split. It is never cleared. */
  readonly hasDatabases: boolean;
  /** @internal By node. See `removed-keys.ts`. */
  readonly keyMarks: ReadonlyMap<number, KeyMark>;
}

/** The state before the first command. */
export const EMPTY_METADATA: MetadataState = {
  index: 0,
  clusterId: undefined,
  replicationFactor: 0,
  epoch: 0,
  epochTerm: 0,
  topology: EMPTY_TOPOLOGY,
  routing: EMPTY_ROUTING_TABLE,
  targets: new Map(),
  level: 1,
  splits: [],
  repairs: [],
  access: EMPTY_ACCESS,
  spiffeIds: new Map(),
  cordons: new Map(),
  cordonEnds: new Map(),
  movesPaused: false,
  replacements: new Map(),
  hasDatabases: false,
  keyMarks: new Map(),
};

/**
 * The format that every release reads. It has no room for a level, so it is written while the cluster is at the first
 * one.
 */
const FIRST_VERSION = 1;
/** Version 1, followed by the level and the pending splits. */
const SECOND_VERSION = 2;
/** Version 2, followed by the pending repairs. It is written only while there are some. */
const THIRD_VERSION = 3;
/** Version 3, followed by the access state. It is written only if there is any. */
const FOURTH_VERSION = 4;
/** Version 3, followed by the SPIFFE ids of nodes and the access state. It is written only if it holds an id. */
const FIFTH_VERSION = 5;
/** Version 5, with the time of the last backup before the access state. It is written only after a backup. */
const SIXTH_VERSION = 6;
/**
 * Version 6, with `SEVENTH_FIELDS` before the access state. It is written only if version 6 has no room for the state.
 */
const SEVENTH_VERSION = 7;
/** Version 7, with `EIGHTH_FIELDS` before the access state. It is written only while one of them is in use. */
const EIGHTH_VERSION = 8;
/** The same fields as version 8. The version itself says that the cluster has databases. */
const DATABASES_VERSION = 9;
/** Version 8, with `LATEST_FIELDS` before the access state. It is written only while a node has a key mark. */
const VERSION = 12;

export const CLUSTER_ID: Codec<string> = hex(16);
export const TOPOLOGY: Codec<ClusterTopology> = embedded(encodeTopology, decodeTopology);
export const ROUTING_TABLE: Codec<RoutingTable> = embedded(encodeRoutingTable, decodeRoutingTable);

const TARGETS = convert(
  list(struct({ group: varint, incarnation: varint, voters: IDS, learners: IDS })),
  (stored, reader): MetadataState['targets'] => {
    const targets = new Map(stored.map((target) => [target.group, { ...target, confIndex: 0 }]));
    return targets.size === stored.length ? targets : reader.fail('a group has two targets');
  },
  (targets) => [...targets.values()],
);

const FIRST_FIELDS = struct({
  index: varint,
  clusterId: optional(CLUSTER_ID),
  replicationFactor: varint,
  epoch: varint,
  epochTerm: varint,
  topology: TOPOLOGY,
  routing: ROUTING_TABLE,
  targets: TARGETS,
});
const SECOND_FIELDS = struct({ level: varint, splits: list(merge(struct({ parent: varint }), SPLIT)) });

const SEVENTH_FIELDS = struct<Pick<MetadataState, 'cordons' | 'replacements'>>({
  cordons: mapOf(varint, CORDON_REASON),
  replacements: mapOf(varint, varint),
});

const EIGHTH_FIELDS = struct<Pick<MetadataState, 'cordonEnds' | 'movesPaused'>>({
  cordonEnds: mapOf(varint, varint),
  movesPaused: flag,
});

const LATEST_FIELDS = struct<Pick<MetadataState, 'hasDatabases' | 'keyMarks'>>({
  hasDatabases: flag,
  keyMarks: mapOf(varint, oneOf('mark of a key', KEY_MARKS)),
});

const IDS_OF_NODES = mapOf(varint, SPIFFE_IDS);

const STATE: Codec<MetadataState> = {
  write: (writer, state) => {
    const version = versionOf(state);
    writer.u8(version);
    FIRST_FIELDS.write(writer, state);
    if (version >= SECOND_VERSION) SECOND_FIELDS.write(writer, state);
    if (version >= THIRD_VERSION) GROUP_REPAIRS.write(writer, state.repairs);
    if (version >= FIFTH_VERSION) IDS_OF_NODES.write(writer, state.spiffeIds);
    if (version >= SIXTH_VERSION) writer.varint(state.lastBackupMs ?? 0);
    if (version >= SEVENTH_VERSION) SEVENTH_FIELDS.write(writer, state);
    if (version >= EIGHTH_VERSION) EIGHTH_FIELDS.write(writer, state);
    if (version === VERSION) LATEST_FIELDS.write(writer, state);
    if (version >= FOURTH_VERSION) ACCESS_STATE.write(writer, state.access);
  },
  read: (reader) => {
    const version = reader.u8();
    if (version < FIRST_VERSION || (version > DATABASES_VERSION && version !== VERSION))
      throw unsupportedVersion('the state of group 0', VERSION)(version);
    return {
      ...EMPTY_METADATA,
      ...FIRST_FIELDS.read(reader),
      ...(version >= SECOND_VERSION && SECOND_FIELDS.read(reader)),
      repairs: version >= THIRD_VERSION ? GROUP_REPAIRS.read(reader) : [],
      ...(version >= FIFTH_VERSION && { spiffeIds: IDS_OF_NODES.read(reader) }),
      ...(version >= SIXTH_VERSION && lastBackupOf(reader.varint(), version)),
      ...(version >= SEVENTH_VERSION && SEVENTH_FIELDS.read(reader)),
      ...(version >= EIGHTH_VERSION && EIGHTH_FIELDS.read(reader)),
      ...(version === VERSION ? LATEST_FIELDS.read(reader) : { hasDatabases: version === DATABASES_VERSION }),
      access: version >= FOURTH_VERSION ? ACCESS_STATE.read(reader) : EMPTY_ACCESS,
    };
  },
};

/** The state as a field of a request or an answer. */
export const METADATA_STATE: Codec<MetadataState> = embedded(encodeMetadataState, decodeMetadataState);

/** Encodes the state for snapshots, for the catalog, and for nodes outside of group 0. */
export function encodeMetadataState(state: MetadataState): Uint8Array {
  return encode(STATE, state);
}

/** From version 7, the time 0 stands for no backup. */
function lastBackupOf(timeMs: number, version: number): Pick<MetadataState, 'lastBackupMs'> {
  return timeMs === 0 && version > SIXTH_VERSION ? {} : { lastBackupMs: timeMs };
}

function versionOf(state: MetadataState): number {
  const { level, splits, repairs, access, spiffeIds, lastBackupMs } = state;
  if (state.keyMarks.size > 0) return VERSION;
  if (state.hasDatabases) return DATABASES_VERSION;
  if (state.cordonEnds.size > 0 || state.movesPaused) return EIGHTH_VERSION;
  if (state.cordons.size > 0 || state.replacements.size > 0) return SEVENTH_VERSION;
  if (lastBackupMs !== undefined) return SIXTH_VERSION;
  if (spiffeIds.size > 0 || hasRevokedIds(access)) return FIFTH_VERSION;
  if (!isEmptyAccess(access)) return FOURTH_VERSION;
  if (repairs.length > 0) return THIRD_VERSION;
  return level === EMPTY_METADATA.level && splits.length === 0 ? FIRST_VERSION : SECOND_VERSION;
}

/** Reads a state; a malformed part refuses the whole. @throws {FlotillaError} MalformedFrame, IncompatibleVersion */
export function decodeMetadataState(bytes: Uint8Array): MetadataState {
  return decode(refine(STATE, targetsFault), bytes, malformed('state of group 0'));
}

function targetsFault({ targets, routing }: MetadataState): string | undefined {
  for (const { group, incarnation, voters, learners } of targets.values()) {
    if (routing.groups.get(group)?.incarnation !== incarnation) {
      return `a target for group ${group} of incarnation ${incarnation}, which does not exist`;
    }
    if (!ascends(voters) || !ascends(learners)) return `the target of group ${group} has ids that do not ascend`;
  }
  return targets.size === routing.groups.size ? undefined : `${targets.size} targets for ${routing.groups.size} groups`;
}
