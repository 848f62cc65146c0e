import { isFlotillaError } from '@flotilla/errors';
import { type Message, MessageType } from '@flotilla/raft-core';
import { RaftBatchEncoder } from '@flotilla/wire';
import type { GroupSet } from '../group-set/group-set.js';
import type { Observers } from '../group-set/observers.js';
import type { Group } from '../group/group.js';
import type { PeerNetwork } from '../peers/peer-network.js';
import type { DelayedBatch, DelayedSend } from './delayed-send.js';
import { HeldAppends } from './held-appends.js';
import type { LoopMetrics } from './loop-metrics.js';

interface PeerBatch extends DelayedBatch {
  readonly node: number;
  readonly encoder: RaftBatchEncoder;
  held: HeldAppends;
  /** Groups with a message in the batch, some of them twice. */
  groups: Group[];
  /** Whether it is in the list of batches to send. */
  isFilled: boolean;
  /** Whether it has a message that cannot wait. */
  isUrgent: boolean;
  hasAppends: boolean;
}

/**
 * Collects the messages of a turn into one batch per peer, heartbeats first, cut at 1 MiB. Appends for which a link has
 * no room are held, so heartbeats, votes and answers do not wait behind them. If a connection refuses a frame, it is
 * dropped, and its groups are told that the peer is unreachable.
 */
export class Outbox {
  readonly #nodeId: number;
  readonly #peers: PeerNetwork;
  readonly #metrics: LoopMetrics;
  readonly #observers: Observers;
  readonly #delayed: DelayedSend;
  readonly #batches = new Map<number, PeerBatch>();
  #filled: PeerBatch[] = [];
  /** The cluster epoch of the last flush. */
  #epoch = 0;

  constructor(groups: GroupSet, peers: PeerNetwork, metrics: LoopMetrics, delayed: DelayedSend) {
    this.#delayed = delayed;
    this.#observers = groups.observers;
    this.#nodeId = groups.defaults.nodeId;
    this.#peers = peers;
    this.#metrics = metrics;
  }

  /** See `DelayedSend`. */
  get isBusy(): boolean {
    return this.#delayed.isBusy;
  }

  /** Adds a message to the batch for its peer. With `canWait` it may be delayed: see `DelayedSend`. */
  add(group: Group, message: Message, canWait: boolean = false): void {
    const batch = this.#batchFor(message.to);
    const isAppend = message.type === MessageType.App;
    const admitted = isAppend ? batch.held.admit(group, message) : message;
    if (admitted === undefined) return this.#fill(batch, true);
    if (!this.#encode(batch, group, admitted)) return;
    batch.groups.push(group);
    batch.hasAppends ||= isAppend;
    this.#fill(batch, !canWait);
  }

  #fill(batch: PeerBatch, isDue: boolean): void {
    if (!batch.isFilled) this.#filled.push(batch);
    batch.isFilled = true;
    batch.isUrgent ||= isDue;
  }

  /** Returns false if the message is too long for any frame. */
  #encode({ encoder }: PeerBatch, group: Group, message: Message): boolean {
    try {
      encoder.add(group.id, group.incarnation, message);
    } catch (error) {
      if (!isFlotillaError(error, 'LimitExceeded')) throw error;
      this.#metrics.errors.refused_message++;
      group.reportUnreachable(message.to);
      return false;
    }
    this.#metrics.messagesSent++;
    if (this.#observers.wantMessages) this.#observers.messageLeaves(group.id, message);
    return true;
  }

  /** Sends the batches, except those that may be delayed. */
  flush(epoch: number): void {
    if (this.#filled.length === 0) return;
    this.#epoch = epoch;
    const filled = this.#filled;
    this.#filled = [];
    if (filled.some(isUrgent)) this.#delayed.sent();
    for (const batch of filled) {
      if (!batch.isUrgent && this.#delayed.mayWait(batch)) this.#filled.push(batch);
      else this.#send(batch);
    }
  }

  /** Sends everything, including the messages that could wait. */
  drain(epoch: number): void {
    this.#delayed.end();
    this.flush(epoch);
  }

  #send(batch: PeerBatch): void {
    // An append must not overtake another, or the follower would reject it.
    const priority = batch.hasAppends ? undefined : 'urgent';
    const groups = emptied(batch);
    const peers = this.#peers;
    let refused = false;
    for (const frame of batch.encoder.finish(this.#epoch)) {
      if (peers.sendNow?.(batch.node, frame, priority) ?? peers.send(batch.node, frame, priority)) {
        this.#count(frame);
      } else {
        this.#metrics.framesRefused++;
        refused = true;
      }
    }
    batch.held.release();
    if (refused) for (const group of groups) if (group.isLeader) group.reportUnreachable(batch.node);
  }

  #count(frame: Uint8Array): void {
    this.#metrics.framesSent++;
    this.#metrics.bytesSent += frame.length;
  }

  /** The bytes of appends that wait for the link to a node. */
  heldBytesFor(node: number): number {
    return this.#batches.get(node)?.held.bytes ?? 0;
  }

  /** The link to a node has room again. The next flush sends what was held. */
  drained(node: number): void {
    this.#fill(this.#batchFor(node), true);
  }

  /** Drops the appends that wait for the link to a node. */
  dropHeld(node: number): void {
    const batch = this.#batches.get(node);
    if (batch !== undefined) batch.held = this.#newHeld(node);
  }

  /** Drops all unsent messages. */
  clear(): void {
    this.#delayed.end();
    for (const batch of this.#filled) {
      batch.encoder.reset();
      emptied(batch);
      this.dropHeld(batch.node);
    }
    this.#filled = [];
  }

  #batchFor(node: number): PeerBatch {
    let batch = this.#batches.get(node);
    if (batch === undefined) {
      const encoder = new RaftBatchEncoder({ from: this.#nodeId, to: node });
      const held = this.#newHeld(node);
      batch = {
        node,
        encoder,
        held,
        groups: [],
        isFilled: false,
        isUrgent: false,
        hasAppends: false,
        dueAtMs: undefined,
      };
      this.#batches.set(node, batch);
    }
    return batch;
  }

  #newHeld(node: number): HeldAppends {
    return new HeldAppends(node, this.#peers, (group, message) => {
      // The batch has just been sent, so its encoder is empty.
      const batch = this.#batchFor(node);
      const [frame] = this.#encode(batch, group, message) ? batch.encoder.finish(this.#epoch) : [];
      if (frame !== undefined) this.#count(frame);
      return frame;
    });
  }
}

/** Resets a batch, and returns the groups that had messages in it. */
function emptied(batch: PeerBatch): readonly Group[] {
  const { groups } = batch;
  batch.groups = [];
  batch.dueAtMs = undefined;
  batch.isFilled = batch.isUrgent = batch.hasAppends = false;
  return groups;
}

function isUrgent(batch: PeerBatch): boolean {
  return batch.isUrgent;
}
