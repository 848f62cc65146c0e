import { ByteReader, ByteWriter, fromHex, MalformedBytes, toHex } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import {
  type AdmissionRequest,
  type ClusterTopology,
  decodeRoutingTable,
  decodeTopology,
  encodeRoutingTable,
  encodeTopology,
  type GroupTarget,
  type RoutingTable,
} from '@flotilla/routing';
import {
  type ClusterChange,
  readAdmissionRequest,
  readChange,
  writeAdmissionRequest,
  writeChange,
} from './cluster-change.js';
import { laterVersion } from './later-version.js';
import { readIds, writeIds } from './id-list.js';
import { readRepairs, type RepairEntry, writeRepairs } from './repair-changes.js';
import type { SplitEntry } from './split-changes.js';

/** One command of group 0. */
export type MetadataEntry =
  | ClusterChange
  | SplitEntry
  | RepairEntry
  /** The first command of a cluster after its first epoch bump: what its founder starts with. */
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
   * From here on the cluster uses what this level brings. `nodes` is the number of nodes, past ones included, that the
   * leader knew when it asked them all: a node that was let in since may not understand the level, and then nothing
   * changes.
   */
  | { readonly kind: 'level'; readonly level: number; readonly nodes: number }
  /**
   * Drains a node and then removes it. The leader of group 0 planned the targets at `topologyVersion`; replicas only
   * check that this version is still current. Needs cluster level 2.
   */
  | {
      readonly kind: 'departure';
      readonly node: number;
      readonly topologyVersion: number;
      readonly targets: readonly GroupTarget[];
    }
  /**
   * Sets new targets for groups. The leader of group 0 planned them at these versions; replicas only check that the
   * versions are still current. Needs cluster level 2.
   */
  | {
      readonly kind: 'placement';
      readonly topologyVersion: number;
      readonly routingVersion: number;
      readonly targets: readonly GroupTarget[];
      /** A draining node that stays after all; 0: none. */
      readonly kept: number;
    }
  /** Sets the replication factor, with the targets that were planned for it as for `placement`. Needs cluster level 3. */
  | {
      readonly kind: 'replication-factor';
      readonly replicationFactor: number;
      readonly topologyVersion: number;
      readonly routingVersion: number;
      readonly targets: readonly GroupTarget[];
    }
  /** As `admit`, but a new node enters no group. Needs cluster level 3. */
  | { readonly kind: 'admit-empty'; readonly request: AdmissionRequest }
  /** All of these or, where one is refused, none. */
  | { readonly kind: 'batch'; readonly changes: readonly ClusterChange[] }
  /** Opaque bytes for the applier of its own. */
  | { readonly kind: 'user'; readonly command: Uint8Array };

/** An entry's format version is the cluster level that it needs. Earlier releases see by it that they are too old. */
const VERSION = 3;

/** Numbers of the kinds in the log: stable, and never used again. 1 to 3 are those of a `ClusterChange`. */
const Kind = {
  Found: 4,
  EpochBump: 5,
  Batch: 6,
  User: 7,
  Departure: 8,
  Placement: 9,
  SplitBegin: 10,
  SplitRoute: 11,
  SplitEnd: 12,
  ReplicationFactor: 13,
  RepairBegin: 14,
  RepairEnd: 15,
  AdmitEmpty: 16,
} as const;
/**
 * A level travels as the report of a group that cannot exist. Releases of level 1 ignore such a report, so a replica
 * that was put back to one at the moment in which the level rose does not stop at the entry.
 */
const LEVEL_GROUP = 2 ** 52;

const CLUSTER_ID_BYTES = 16;
const CHANGE_BYTES_MIN = 2;
const TARGET_BYTES_MIN = 3;

/** The byte form of a command of group 0. */
export function encodeMetadataEntry(entry: MetadataEntry): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(versionOf(entry));
  switch (entry.kind) {
    case 'found':
      writer.u8(Kind.Found);
      writer.raw(fromHex(entry.clusterId));
      writer.varint(entry.replicationFactor);
      writer.bytes(encodeTopology(entry.topology));
      writer.bytes(encodeRoutingTable(entry.routing));
      break;
    case 'epoch-bump':
      writer.u8(Kind.EpochBump);
      writer.varint(entry.node);
      break;
    case 'level': {
      const { level, nodes } = entry;
      const membership = { group: LEVEL_GROUP, incarnation: level, confIndex: nodes, voters: [], learners: [] };
      writeChange(writer, { kind: 'membership', membership });
      break;
    }
    case 'departure':
      writer.u8(Kind.Departure);
      writer.varint(entry.node);
      writer.varint(entry.topologyVersion);
      writeTargets(writer, entry.targets);
      break;
    case 'placement':
      writer.u8(Kind.Placement);
      writer.varint(entry.topologyVersion);
      writer.varint(entry.routingVersion);
      writeTargets(writer, entry.targets);
      writer.varint(entry.kept);
      break;
    case 'replication-factor':
      writer.u8(Kind.ReplicationFactor);
      writer.varint(entry.replicationFactor);
      writer.varint(entry.topologyVersion);
      writer.varint(entry.routingVersion);
      writeTargets(writer, entry.targets);
      break;
    case 'repair-begin':
      writer.u8(Kind.RepairBegin);
      writer.varint(entry.topologyVersion);
      writer.varint(entry.routingVersion);
      writeTargets(writer, entry.targets);
      writeIds(writer, entry.lostNodes);
      writeRepairs(writer, entry.repairs);
      break;
    case 'repair-end':
      writer.u8(Kind.RepairEnd);
      writer.varint(entry.group);
      writer.varint(entry.index);
      break;
    case 'admit-empty':
      writer.u8(Kind.AdmitEmpty);
      writeAdmissionRequest(writer, entry.request);
      break;
    case 'split-begin':
      writer.u8(Kind.SplitBegin);
      writer.varint(entry.parent);
      writeIds(writer, entry.vshards);
      break;
    case 'split-route':
    case 'split-end':
      writer.u8(entry.kind === 'split-route' ? Kind.SplitRoute : Kind.SplitEnd);
      writer.varint(entry.child);
      break;
    case 'batch':
      writer.u8(Kind.Batch);
      writer.varint(entry.changes.length);
      for (const change of entry.changes) writeChange(writer, change);
      break;
    case 'user':
      writer.u8(Kind.User);
      writer.bytes(entry.command);
      break;
    default:
      writeChange(writer, entry);
  }
  return writer.take();
}

/**
 * Reads a command of group 0.
 *
 * @throws {FlotillaError} MalformedFrame, or IncompatibleVersion for a command of a later version: group 0 then stops
 * on this node.
 */
export function decodeMetadataEntry(bytes: Uint8Array): MetadataEntry {
  try {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version < 1 || version > VERSION) throw laterVersion('a command', version, VERSION);
    const entry = readEntry(reader);
    if (versionOf(entry) !== version) reader.fail(`${entry.kind} in format version ${version}`);
    reader.end();
    return entry;
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    const reason = `command of group 0: ${error.message}`;
    throw new FlotillaError('MalformedFrame', { message: reason, details: { reason }, cause: error });
  }
}

function versionOf({ kind }: MetadataEntry): number {
  if (kind === 'replication-factor' || kind === 'admit-empty' || kind.startsWith('repair-')) return 3;
  return kind === 'departure' || kind === 'placement' || kind.startsWith('split-') ? 2 : 1;
}

function readEntry(reader: ByteReader): MetadataEntry {
  const kind = reader.u8();
  switch (kind) {
    case Kind.Found: {
      const clusterId = toHex(reader.raw(CLUSTER_ID_BYTES));
      const replicationFactor = reader.varint();
      const topology = decodeTopology(reader.bytes());
      return { kind: 'found', clusterId, replicationFactor, topology, routing: decodeRoutingTable(reader.bytes()) };
    }
    case Kind.EpochBump:
      return { kind: 'epoch-bump', node: reader.varint() };
    case Kind.Batch: {
      const changes: ClusterChange[] = [];
      const count = reader.count(CHANGE_BYTES_MIN);
      for (let i = 0; i < count; i++) changes.push(readChange(reader, reader.u8()));
      return { kind: 'batch', changes };
    }
    case Kind.User:
      return { kind: 'user', command: reader.bytes() };
    case Kind.AdmitEmpty:
      return { kind: 'admit-empty', request: readAdmissionRequest(reader) };
    case Kind.SplitBegin:
      return { kind: 'split-begin', parent: reader.varint(), vshards: readIds(reader) };
    case Kind.SplitRoute:
      return { kind: 'split-route', child: reader.varint() };
    case Kind.SplitEnd:
      return { kind: 'split-end', child: reader.varint() };
    case Kind.Departure: {
      const node = reader.varint();
      const topologyVersion = reader.varint();
      return { kind: 'departure', node, topologyVersion, targets: readTargets(reader) };
    }
    case Kind.Placement: {
      const topologyVersion = reader.varint();
      const routingVersion = reader.varint();
      const targets = readTargets(reader);
      return { kind: 'placement', topologyVersion, routingVersion, targets, kept: reader.varint() };
    }
    case Kind.ReplicationFactor:
      return {
        kind: 'replication-factor',
        replicationFactor: reader.varint(),
        topologyVersion: reader.varint(),
        routingVersion: reader.varint(),
        targets: readTargets(reader),
      };
    case Kind.RepairBegin:
      return {
        kind: 'repair-begin',
        topologyVersion: reader.varint(),
        routingVersion: reader.varint(),
        targets: readTargets(reader),
        lostNodes: readIds(reader),
        repairs: readRepairs(reader),
      };
    case Kind.RepairEnd:
      return { kind: 'repair-end', group: reader.varint(), index: reader.varint() };
    default:
      return levelOr(readChange(reader, kind));
  }
}

function writeTargets(writer: ByteWriter, targets: readonly GroupTarget[]): void {
  writer.varint(targets.length);
  for (const { group, voters, learners } of targets) {
    writer.varint(group);
    writeIds(writer, voters);
    writeIds(writer, learners);
  }
}

function readTargets(reader: ByteReader): GroupTarget[] {
  return Array.from({ length: reader.count(TARGET_BYTES_MIN) }, () => {
    const group = reader.varint();
    const voters = readIds(reader);
    return { group, voters, learners: readIds(reader) };
  });
}

function levelOr(change: ClusterChange): MetadataEntry {
  if (change.kind !== 'membership' || change.membership.group !== LEVEL_GROUP) return change;
  return { kind: 'level', level: change.membership.incarnation, nodes: change.membership.confIndex };
}
