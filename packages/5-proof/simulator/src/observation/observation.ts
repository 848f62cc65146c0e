import type { AppliedConfChange, ClusterEvent, ClusterNode, Command, GroupLoad, NodeStatus } from '@flotilla/cluster';
import type { Message, TraceEvent } from '@flotilla/raft-core';
import type { LogBatch, RecoveredGroup } from '@flotilla/storage';

/**
 * One replica of one group, in one life of its computer. A life is one run of the process, from a start to the next
 * stop or crash.
 */
export interface ReplicaId {
  /** Name of the computer, such as `n1`; it stays when the node on it is wiped and joins under a new id. */
  readonly node: string;
  /** 1 for the first start of a process on the computer. */
  readonly life: number;
  /** Id of the node in its cluster. */
  readonly nodeId: number;
  readonly group: number;
}

/** An event of a run. Events are delivered synchronously and in order, so observers must not call back into a node. */
export type Observation =
  /** An event of the core, as it happened. */
  | { readonly kind: 'trace'; readonly replica: ReplicaId; readonly event: TraceEvent }
  /**
   * A message is sent, so everything that it promises must be durable by now. Snapshots are streams and are not
   * included.
   */
  | { readonly kind: 'message-leaves'; readonly replica: ReplicaId; readonly message: Message }
  /** The data that a new process recovered from its disk. It precedes all events of its replicas. */
  | {
      readonly kind: 'recovered';
      readonly node: string;
      readonly life: number;
      readonly groups: readonly RecoveredGroup[];
    }
  /** A batch was handed to the log, or is durable. */
  | {
      readonly kind: 'append' | 'durable';
      readonly node: string;
      readonly life: number;
      readonly batch: LogBatch;
      /** The groups whose compaction in this batch saves room on the disk, and leaves the entries in memory. */
      readonly shortLogs?: readonly number[];
    }
  /** The state machine applied commands, and returned a result for each. */
  | {
      readonly kind: 'applied';
      readonly replica: ReplicaId;
      readonly commands: readonly Command[];
      readonly results: readonly Uint8Array[];
    }
  /** The state machine restored a snapshot. */
  | { readonly kind: 'restored'; readonly replica: ReplicaId }
  /**
   * A digest of a state machine at exactly `index`, which must be equal on all replicas. It is reported with a short
   * delay. All replicas are digested at the same indexes.
   */
  | { readonly kind: 'state'; readonly replica: ReplicaId; readonly index: number; readonly digest: number }
  /** All entries up to `index` are applied and visible to reads. */
  | { readonly kind: 'watermark'; readonly replica: ReplicaId; readonly index: number }
  | { readonly kind: 'conf-change'; readonly replica: ReplicaId; readonly change: AppliedConfChange }
  | { readonly kind: 'group-opened' | 'group-dropped'; readonly replica: ReplicaId }
  /** An exception stopped one group of a node. The other groups continue. */
  | { readonly kind: 'group-stopped'; readonly replica: ReplicaId; readonly error: Error }
  /** A client received the acknowledgement of a command. */
  | {
      readonly kind: 'acknowledged';
      readonly group: number;
      readonly index: number;
      readonly term: number;
      readonly command: Uint8Array;
    }
  | { readonly kind: 'cluster-event'; readonly node: string; readonly life: number; readonly event: ClusterEvent }
  /** The status of a node, which is polled periodically. */
  | { readonly kind: 'polled'; readonly node: string; readonly life: number; readonly figures: NodeFigures }
  | { readonly kind: 'node-started'; readonly node: string; readonly life: number }
  | { readonly kind: 'node-ended'; readonly node: string; readonly life: number; readonly how: NodeEnd };

/** Receives all observations synchronously and in order. */
export interface Observer {
  observe(observation: Observation): void;
}

export type ObservationKind = Observation['kind'];

/** The observation of one kind. */
export type ObservationOf<K extends ObservationKind> = Observation & { readonly kind: K };

/** How a process ended. `power`: unsynced data may be lost. The disk is now empty, or an old copy was `put-back`. */
export type NodeEnd = 'stopped' | 'killed' | 'power' | 'wiped' | 'put-back';

/** The status that a node reports at one moment. */
export interface NodeFigures {
  readonly status: NodeStatus;
  /** The backlog of each of its groups. */
  readonly loads: readonly GroupLoad[];
}

/** Polls a running node, without side effects. */
export function pollNode(node: ClusterNode): NodeFigures {
  return { status: node.status(), loads: node.groupLoads() };
}
