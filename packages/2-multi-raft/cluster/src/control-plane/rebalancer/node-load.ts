import {
  convert,
  flag,
  list,
  mapOf,
  merge,
  nothing,
  oneOf,
  optional,
  struct,
  u16,
  utf8,
  varint,
  withDefault,
} from '@flotilla/bytes/internal';
import type { NodeMemory } from '@flotilla/routing';
import type { DiskUsage } from '@flotilla/storage';
import type { StoppedReplica } from '../../host/healing/replica-healing.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';

/** The counters of one replica. They only grow; rates are their differences. */
export interface GroupTotals {
  readonly group: number;
  /** Commands applied since the group exists. */
  readonly writes: number;
  /** Linearizable reads on this node since its start. */
  readonly reads: number;
  /** Bytes of the group's data in memory; 0: unknown. */
  readonly bytes: number;
  /** Whether the group's state machine can be split (default false). */
  readonly canFork?: boolean | undefined;
  /** Whether the node lacks the memory or the disk space to split the group (default false). */
  readonly isShortOfMemory?: boolean | undefined;
}

/** The last error with which a node failed to give another node its replica of a group. */
export interface CopyError {
  readonly group: number;
  readonly node: number;
  readonly agoMs: number;
  readonly message: string;
  /** Whether the reporting node could not take or read its snapshot. */
  readonly isOwnFault: boolean;
}

/** The load that a node reports. */
export interface NodeLoad {
  readonly node: number;
  /** The location of the node, such as `zone=a`, in order. */
  readonly labels: readonly string[];
  /** The other nodes that this one considers alive. */
  readonly hears: readonly number[];
  /** CPU use of the node's thread, from 0 to 1; 0 if unknown. */
  readonly cpu: number;
  /** The node's replicas, by ascending group. */
  readonly groups: readonly GroupTotals[];
  /** Requests by vShard since the node was started (default: none). */
  readonly requests?: readonly number[] | undefined;
  /** Whether a split must first copy the data on this node's disk (default false). */
  readonly splitsOnDisk?: boolean | undefined;
  /** Its quotas, and what each replica counts against them (default: unknown). */
  readonly memory?: NodeMemory | undefined;
  /** Its free disk space, and what each replica takes: snapshot or folder, and log (default: unknown). */
  readonly disk?: DiskUsage | undefined;
  /** Its other bytes on the disk, mostly of the log. */
  readonly otherDiskBytes?: number | undefined;
  /** The bytes in the folder of each replica, without its log, which grows and shrinks (default: unknown). */
  readonly fileBytes?: ReadonlyMap<number, number> | undefined;
  /** The bytes that it has of incomplete snapshots, by group. Without it, no copy to this node counts as stuck. */
  readonly receivedBytes?: ReadonlyMap<number, number> | undefined;
  /** The bytes so far of the snapshots that it is taking for other nodes, by group (default: none). */
  readonly preparedBytes?: ReadonlyMap<number, number> | undefined;
  /** The groups whose state it is restoring from a snapshot (default: none). */
  readonly restoring?: readonly number[] | undefined;
  /** Its recent failures to give other nodes a replica (default: none). */
  readonly copyErrors?: readonly CopyError[] | undefined;
  /** The other nodes that it sees come and go (default: unknown). */
  readonly unsteady?: readonly number[] | undefined;
  /** Its replicas that do not run (default: none). */
  readonly stopped?: readonly StoppedReplica[] | undefined;
  /** The median time of its latest writes to the log, in ms (default: unknown). */
  readonly writeMs?: number | undefined;
  /** How often its process has frozen for an election timeout in the last two minutes (default 0). */
  readonly freezes?: number | undefined;
  /** Whether its disk is full or hangs (default false). */
  readonly cannotWrite?: boolean | undefined;
}

/** The counters of a node's replica of a group; undefined if it has none, or did not answer. */
export function totalsOn(loads: readonly NodeLoad[], node: number, group: number): GroupTotals | undefined {
  return loads.find((load) => load.node === node)?.groups.find((totals) => totals.group === group);
}

/** The size of the folder of a node's replica, if that can be split; otherwise 0. */
export function splitDiskBytesOn(loads: readonly NodeLoad[], node: number, group: number): number {
  const load = loads.find((each) => each.node === node);
  return load?.splitsOnDisk === true ? (load.fileBytes?.get(group) ?? 0) : 0;
}

const LABEL_BYTES_MAX = 256;
/** The message of a `CopyError` is cut to this many UTF-16 units, each of which takes up to three bytes. */
export const COPY_ERROR_LENGTH_MAX = 300;
const QUOTA_NAME = utf8(64);
/** CPU use is sent in thousandths. */
const CPU_UNIT = 1000;

const GROUP_TOTALS = struct<GroupTotals>({
  group: varint,
  writes: varint,
  reads: varint,
  bytes: varint,
  canFork: withDefault(flag, false),
  isShortOfMemory: withDefault(flag, false),
});

type Health = Pick<NodeLoad, 'disk' | 'stopped' | 'writeMs' | 'freezes' | 'cannotWrite'>;

type Copies = Pick<
  NodeLoad,
  'otherDiskBytes' | 'receivedBytes' | 'preparedBytes' | 'restoring' | 'copyErrors' | 'unsteady'
>;

const LOAD = struct<Omit<NodeLoad, 'memory' | 'fileBytes' | keyof Health | keyof Copies>>({
  node: varint,
  labels: list(utf8(LABEL_BYTES_MAX)),
  hears: list(varint),
  cpu: convert(
    u16,
    (units) => units / CPU_UNIT,
    (cpu) => Math.round(Math.min(1, Math.max(0, cpu)) * CPU_UNIT),
  ),
  groups: list(GROUP_TOTALS),
  requests: withDefault(list(varint), []),
  splitsOnDisk: withDefault(flag, false),
});

const ROUNDED_UP = convert(varint, Number, Math.ceil);
const MEMORY = struct<NodeMemory>({
  quotas: list(struct({ quota: QUOTA_NAME, used: ROUNDED_UP, limit: convert(varint, Number, Math.floor) })),
  replicas: mapOf(varint, mapOf(QUOTA_NAME, ROUNDED_UP)),
});

/** Asks a node for the part of its load that needs no measurement. */
export const NODE_LOAD: RequestKind<undefined, NodeLoad> = {
  id: RequestId.NodeLoad,
  name: 'load of a node',
  question: nothing,
  answer: LOAD,
};

const STOPPED_REPLICA = struct<StoppedReplica>({
  group: varint,
  forMs: varint,
  healing: oneOf('state of a stopped replica', ['reopening', 'rebuilding', 'lost']),
});

const HEALTH = struct<Health>({
  disk: optional(struct<Omit<DiskUsage, 'reservedBytes'>>({ freeBytes: varint, groupBytes: mapOf(varint, varint) })),
  stopped: withDefault(list(STOPPED_REPLICA), []),
  writeMs: optional(ROUNDED_UP),
  freezes: withDefault(varint, 0),
  cannotWrite: withDefault(flag, false),
});

const COPIES = struct<Copies>({
  otherDiskBytes: withDefault(varint, 0),
  receivedBytes: withDefault(mapOf(varint, varint), new Map()),
  preparedBytes: withDefault(mapOf(varint, varint), new Map()),
  restoring: withDefault(list(varint), []),
  copyErrors: withDefault(
    list(
      struct<CopyError>({
        group: varint,
        node: varint,
        agoMs: varint,
        message: utf8(3 * COPY_ERROR_LENGTH_MAX),
        isOwnFault: flag,
      }),
    ),
    [],
  ),
  unsteady: withDefault(list(varint), []),
});

const MEASURED_MEMORY = struct<Pick<NodeLoad, 'memory'>>({ memory: optional(MEMORY) });
const FILES = struct<Pick<NodeLoad, 'fileBytes'>>({ fileBytes: optional(mapOf(varint, varint)) });

/** Asks a node to measure its whole load: also its memory, its disk, its health, its copies and its files. */
export const FULL_NODE_LOAD: RequestKind<undefined, NodeLoad> = {
  ...NODE_LOAD,
  id: RequestId.FullNodeLoad,
  answer: merge(merge(merge(merge(LOAD, MEASURED_MEMORY), HEALTH), COPIES), FILES),
};
