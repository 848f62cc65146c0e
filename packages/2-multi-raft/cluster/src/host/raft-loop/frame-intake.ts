import { isFlotillaError } from '@flotilla/errors';
import { type Message, MessageType } from '@flotilla/raft-core';
import type { Runtime } from '@flotilla/runtime';
import { decodeRaftBatch, type RaftBatch } from '@flotilla/wire';
import type { GroupSet } from '../group-set/group-set.js';
import type { EpochMark, PeerNetwork } from '../peers/peer-network.js';
import type { LoopMetrics } from './loop-metrics.js';

/** Options for a `FrameIntake`. */
export interface FrameIntakeParts {
  readonly groups: GroupSet;
  readonly runtime: Runtime;
  readonly epoch: EpochMark;
  readonly metrics: LoopMetrics;
  readonly peers: Pick<PeerNetwork, 'mayHear' | 'leaderCalls'>;
}

/** Bytes of frames that may wait for a turn. */
const QUEUED_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Queues the frames of other nodes, and steps their messages in the groups' cores. Bad input is only counted: malformed
 * frames, messages for unknown groups or former incarnations, messages in another node's name, and those that the core
 * refuses.
 */
export class FrameIntake {
  readonly #parts: FrameIntakeParts;
  /** The frames that wait for a turn, from `#head` on, and their senders. */
  #frames: Uint8Array[] = [];
  #nodes: number[] = [];
  #head = 0;
  #bytes = 0;

  constructor(parts: FrameIntakeParts) {
    this.#parts = parts;
  }

  /** Whether no frame waits. */
  get isEmpty(): boolean {
    return this.#head === this.#frames.length;
  }

  /** Queues the frames of a node in order. Frames beyond the limit are dropped, which Raft treats as message loss. */
  push(node: number, frames: readonly Uint8Array[]): void {
    for (const frame of frames) {
      if (this.#bytes > 0 && this.#bytes + frame.length > QUEUED_BYTES_MAX) {
        this.#parts.metrics.errors.inbox_full++;
        continue;
      }
      this.#frames.push(frame);
      this.#nodes.push(node);
      this.#bytes += frame.length;
    }
  }

  clear(): void {
    this.#frames = [];
    this.#nodes = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  /** Steps the queued frames until the deadline, but at least one. */
  stepUntil(deadline: number): void {
    while (!this.isEmpty) {
      const frame = this.#frames[this.#head] as Uint8Array;
      const node = this.#nodes[this.#head++] as number;
      this.#bytes -= frame.length;
      if (this.isEmpty) this.clear();
      this.#stepFrame(node, frame);
      if (this.#parts.runtime.now() >= deadline) return;
    }
  }

  #stepFrame(node: number, frame: Uint8Array): void {
    const { metrics, epoch } = this.#parts;
    metrics.framesReceived++;
    metrics.bytesReceived += frame.length;
    let batch: RaftBatch;
    try {
      batch = decodeRaftBatch(frame);
    } catch (error) {
      if (!isFlotillaError(error)) throw error;
      metrics.errors.malformed_frame++;
      return;
    }
    if (batch.from !== node || batch.to !== this.#parts.groups.defaults.nodeId) {
      metrics.errors.malformed_frame++;
      return;
    }
    epoch.observe(batch.clusterEpoch);
    const { messages, groups, incarnations } = batch;
    metrics.messagesReceived += messages.length;
    for (let at = 0; at < messages.length; at++) {
      this.#stepMessage(node, groups[at] as number, incarnations[at] as number, messages[at] as Message);
    }
  }

  #stepMessage(node: number, id: number, incarnation: number, message: Message): void {
    const { groups, metrics, peers } = this.#parts;
    const group = groups.get(id);
    if (group === undefined) {
      metrics.errors.unknown_group++;
      if (message.type === MessageType.App || message.type === MessageType.Heartbeat) peers.leaderCalls?.(id);
      return;
    }
    if (group.incarnation !== incarnation) {
      metrics.errors.stale_incarnation++;
      return;
    }
    // Snapshots only arrive as streams, and a peer must not send in another node's name.
    if (message.type === MessageType.Snap || message.from !== node || peers.mayHear?.(node, id) === false) {
      metrics.errors.refused_message++;
      return;
    }
    if (group.step(message) !== 'ok') metrics.errors.refused_message++;
    group.wake();
  }
}
