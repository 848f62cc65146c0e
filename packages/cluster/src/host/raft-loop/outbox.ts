import { isFlotillaError } from '@flotilla/errors';
import type { Message } from '@flotilla/raft-core';
import { RaftBatchEncoder } from '@flotilla/wire';
import type { GroupSet } from '../group-set/group-set.js';
import type { Observers } from '../group-set/observers.js';
import type { Group } from '../group/group.js';
import type { PeerNetwork } from '../peers/peer-network.js';
import type { DelayedSend } from './delayed-send.js';
import type { LoopMetrics } from './loop-metrics.js';

interface PeerBatch {
  readonly node: number;
  readonly encoder: RaftBatchEncoder;
  /** Groups with a message in the batch, some of them twice. */
  groups: Group[];
  /** Whether it has a message that cannot wait. */
  isUrgent: boolean;
}

/**
 * Collects the messages of a turn into one batch per peer, heartbeats first, cut at 1 MiB. If a connection refuses a
 * frame, it is dropped, and its groups are told that the peer is unreachable.
 */
export class Outbox {
  readonly #nodeId: number;
  readonly #peers: PeerNetwork;
  readonly #metrics: LoopMetrics;
  readonly #observers: Observers;
  readonly #delayed: DelayedSend;
  readonly #batches = new Map<number, PeerBatch>();
  #filled: PeerBatch[] = [];

  constructor(groups: GroupSet, peers: PeerNetwork, metrics: LoopMetrics, delayed: DelayedSend) {
    this.#delayed = delayed;
    this.#observers = groups.observers;
    this.#nodeId = groups.defaults.nodeId;
    this.#peers = peers;
    this.#metrics = metrics;
  }

  /** Adds a message to the batch for its peer. With `canWait` it may be delayed: see `DelayedSend`. */
  add(group: Group, message: Message, canWait: boolean = false): void {
    const batch = this.#batchFor(message.to);
    try {
      batch.encoder.add(group.id, group.incarnation, message);
    } catch (error) {
      if (!isFlotillaError(error, 'LimitExceeded')) throw error;
      this.#metrics.errors.refused_message++;
      group.reportUnreachable(message.to);
      return;
    }
    if (batch.groups.length === 0) this.#filled.push(batch);
    batch.groups.push(group);
    if (!canWait) batch.isUrgent = true;
    this.#metrics.messagesSent++;
    if (this.#observers.wantMessages) this.#observers.messageLeaves(group.id, message);
  }

  /** Sends the batches, except those that may be delayed. */
  flush(epoch: number): void {
    if (this.#filled.length === 0) return;
    const filled = this.#filled;
    this.#filled = [];
    if (filled.some(isUrgent)) this.#delayed.sent();
    const mayWait = !filled.every(isUrgent) && this.#delayed.mayWait();
    for (const batch of filled) {
      if (mayWait && !batch.isUrgent) this.#filled.push(batch);
      else this.#send(batch, epoch);
    }
  }

  /** Sends everything, including the messages that could wait. */
  drain(epoch: number): void {
    this.#delayed.end();
    this.flush(epoch);
  }

  #send(batch: PeerBatch, epoch: number): void {
    const { groups } = batch;
    batch.groups = [];
    batch.isUrgent = false;
    let refused = false;
    for (const frame of batch.encoder.finish(epoch)) {
      if (this.#peers.send(batch.node, frame)) {
        this.#metrics.framesSent++;
        this.#metrics.bytesSent += frame.length;
      } else {
        this.#metrics.framesRefused++;
        refused = true;
      }
    }
    if (refused) for (const group of groups) if (group.isLeader) group.reportUnreachable(batch.node);
  }

  /** Drops all unsent messages. */
  clear(): void {
    this.#delayed.end();
    for (const batch of this.#filled) {
      batch.encoder.reset();
      batch.isUrgent = false;
      batch.groups = [];
    }
    this.#filled = [];
  }

  #batchFor(node: number): PeerBatch {
    let batch = this.#batches.get(node);
    if (batch === undefined) {
      batch = { node, encoder: new RaftBatchEncoder({ from: this.#nodeId, to: node }), groups: [], isUrgent: false };
      this.#batches.set(node, batch);
    }
    return batch;
  }
}

function isUrgent(batch: PeerBatch): boolean {
  return batch.isUrgent;
}
