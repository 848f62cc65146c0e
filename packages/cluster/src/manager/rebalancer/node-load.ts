import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import { nothing } from '@flotilla/bytes/internal';
import type { NodeMemory } from '@flotilla/routing';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { readIds, writeIds } from '../metadata/id-list.js';

/** What a group asked of one node since the node holds it. Totals only grow; rates are their differences. */
export interface GroupTotals {
  readonly group: number;
  /** Commands applied since the group exists. */
  readonly writes: number;
  /** Linearizable reads asked for on this node since it was started. */
  readonly reads: number;
  /** Bytes of the group's data in memory; 0: unknown. */
  readonly bytes: number;
  /** Whether the group's state machine can be split (default false). */
  readonly canFork?: boolean;
  /** Whether the node lacks the memory to split the group (default false). */
  readonly isShortOfMemory?: boolean;
}

/** How busy a node is, by its own word. */
export interface NodeLoad {
  readonly node: number;
  /** Where the node stands, such as `zone=a`, in order. */
  readonly labels: readonly string[];
  /** Other nodes that this one hears. */
  readonly hears: readonly number[];
  /** CPU use of the node's thread, from 0 to 1; 0 if unknown. */
  readonly cpu: number;
  /** Of the groups that the node holds, ascending. */
  readonly groups: readonly GroupTotals[];
  /** Requests by vShard since the node was started (default: none). */
  readonly requests?: readonly number[];
  /** Whether a client that cannot follow a split has connected since the node was started (default false). */
  readonly hasOldClients?: boolean;
  /** Its quotas, and what each replica counts against them (default: unknown). */
  readonly memory?: NodeMemory;
}

/** What a node reported about its replica of a group; undefined if it has none, or did not answer. */
export function totalsOn(loads: readonly NodeLoad[], node: number, group: number): GroupTotals | undefined {
  return loads.find((load) => load.node === node)?.groups.find((totals) => totals.group === group);
}

const LABEL_BYTES_MAX = 256;
const GROUP_BYTES_MIN = 4;
/** CPU travels in thousandths. */
const CPU_UNIT = 1000;

/** How busy the asked node is. Needs cluster level 2. */
export const NODE_LOAD: RequestKind<undefined, NodeLoad> = {
  id: RequestId.NodeLoad,
  name: 'load of a node',
  fenced: false,
  open: false,
  question: nothing,
  answer: {
    write: (writer: ByteWriter, { node, labels, hears, cpu, groups, requests = [], hasOldClients = false }) => {
      writer.varint(node);
      writer.varint(labels.length);
      for (const label of labels) writer.string(label);
      writeIds(writer, hears);
      writer.u16(Math.round(Math.min(1, Math.max(0, cpu)) * CPU_UNIT));
      writer.varint(groups.length);
      for (const { group, writes, reads, bytes, canFork = false, isShortOfMemory = false } of groups) {
        writer.varint(group);
        writer.varint(writes);
        writer.varint(reads);
        writer.varint(bytes);
        writer.boolean(canFork);
        writer.boolean(isShortOfMemory);
      }
      writeIds(writer, requests);
      writer.boolean(hasOldClients);
    },
    read: (reader: ByteReader) => ({
      node: reader.varint(),
      labels: Array.from({ length: reader.count(1) }, () => reader.string(LABEL_BYTES_MAX)),
      hears: readIds(reader),
      cpu: reader.u16() / CPU_UNIT,
      groups: Array.from({ length: reader.count(GROUP_BYTES_MIN) }, () => ({
        group: reader.varint(),
        writes: reader.varint(),
        reads: reader.varint(),
        bytes: reader.varint(),
        canFork: reader.boolean(),
        isShortOfMemory: reader.boolean(),
      })),
      requests: readIds(reader),
      hasOldClients: reader.boolean(),
    }),
  },
};

/** The cluster level that a node must understand to be asked for its memory. */
export const MEMORY_REPORT_LEVEL = 3;
const QUOTA_NAME_BYTES_MAX = 64;

/** The same, followed by the node's memory if it knows it. */
export const NODE_LOAD_WITH_MEMORY: RequestKind<undefined, NodeLoad> = {
  ...NODE_LOAD,
  id: RequestId.NodeLoadWithMemory,
  answer: {
    write: (writer, load) => {
      NODE_LOAD.answer.write(writer, load);
      writer.boolean(load.memory !== undefined);
      if (load.memory !== undefined) writeMemory(writer, load.memory);
    },
    read: (reader) => {
      const load = NODE_LOAD.answer.read(reader);
      return reader.boolean() ? { ...load, memory: readMemory(reader) } : load;
    },
  },
};

function writeMemory(writer: ByteWriter, { quotas, replicas }: NodeMemory): void {
  writer.varint(quotas.length);
  for (const { quota, used, limit } of quotas) {
    writer.string(quota);
    writer.varint(Math.ceil(used));
    writer.varint(Math.floor(limit));
  }
  writer.varint(replicas.size);
  for (const [group, footprint] of replicas) {
    writer.varint(group);
    writer.varint(footprint.size);
    for (const [quota, bytes] of footprint) {
      writer.string(quota);
      writer.varint(Math.ceil(bytes));
    }
  }
}

function readMemory(reader: ByteReader): NodeMemory {
  const list = <T>(read: () => T): T[] => Array.from({ length: reader.count(2) }, read);
  const name = (): string => reader.string(QUOTA_NAME_BYTES_MAX);
  return {
    quotas: list(() => ({ quota: name(), used: reader.varint(), limit: reader.varint() })),
    replicas: new Map(list(() => [reader.varint(), new Map(list(() => [name(), reader.varint()]))])),
  };
}
