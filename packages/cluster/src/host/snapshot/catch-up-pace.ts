import type { Runtime, Timer } from '@flotilla/runtime';
import type { Group } from '../group/group.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { type Backlog, STUCK_AFTER_MS, type TrailedGroup, TrailingPeers } from './trailing-peers.js';

/** The part of the node's budget that transfers may hold together. The snapshot policy uses the other half. */
const LIMIT_SHARE = 1 / 2;
/**
 * Parts of that limit.
 *
 * - `slack`: a backlog may first grow by this much, so that a short transfer or restore slows no command.
 * - `planned`: the running transfers spend this much. The rest is for the commands that a pause releases at once.
 * - `brake`: from here on, the groups with the longest backlogs wait even within their allowances.
 */
const OF_LIMIT = { slack: 1 / 16, planned: 1 / 2, brake: 3 / 4 };
/** Files can grow while they are sent, so at least this part of a snapshot always counts as unsent. */
const UNSENT_SHARE_MIN = 1 / 16;
/** The rate of commands while a peer is stuck, in bytes per ms, and the longest pause for that rate, in ms. */
const STUCK = { rate: 500, pauseMsMax: 2_000 };
/** No pause is longer, in ms. That is half of a call's default timeout, since serving comes before any transfer. */
const PAUSE_MS_MAX = 5_000;
/** The time between two measurements of the backlogs, in ms. */
const MEASURE_MS = 20;

/** The part of a group that is paced. */
export interface PacedGroup extends TrailedGroup, Pick<Group, 'state'> {
  readonly requests: { throttleProposals(isThrottled: boolean): void };
}

/** How far a snapshot has come on its way to a peer. It is the same object for a whole attempt. */
export interface TransferProgress {
  readonly index: number;
  /** An estimate, if the snapshot is streamed. */
  readonly totalBytes: number;
  sentBytes: number;
}

/** The snapshots that a node sends. */
export interface Transfers<G> {
  /** The index after which they need a group's log, also while they are interrupted; Infinity if none does. */
  neededAfter(group: G): number;
  progressOf(group: G): readonly TransferProgress[];
}

/** A transfer at the last measurement. */
interface MeasuredTransfer {
  readonly sentBytes: number;
  readonly backlogBytes: number;
  readonly allowedBytes: number;
  readonly advancedAtMs: number;
}

/** A group that keeps its log for peers. */
interface Holder {
  heldBytes: number;
  isThrottled: boolean;
  /** Until then, its commands also wait for a peer that is stuck. */
  pausedUntilMs: number;
  /** The end of the present pause at the latest. */
  releaseAtMs: number;
  wasThrottled: boolean;
}

/**
 * Slows the commands of a machine on disk while its snapshot is sent, and until the peer has caught up. That can take
 * hours, and the log after the snapshot stays in memory. So each byte that is sent allows the commands an equal part of
 * the memory that is left. At full speed the log would reach its limit first, and the peer would need one snapshot
 * after another. Commands never wait for long, so a peer that is stuck or far too slow lets the log reach the limit.
 */
export class CatchUpPace<G extends PacedGroup> {
  readonly #runtime: Runtime;
  readonly #transfers: Transfers<G>;
  readonly #slowed: (group: G) => void;
  readonly #trailing: TrailingPeers;
  readonly #limitBytes: number;
  /** An entry counts as at least this many bytes, so that small entries stay within the node's limit on entries. */
  readonly #entryBytesMin: number;
  readonly #holders = new Map<G, Holder>();
  readonly #measured = new WeakMap<TransferProgress, MeasuredTransfer>();
  /** The timer does not set it, so that the commands which it releases are measured at once. */
  #measuredAtMs = -Infinity;
  #timer: Timer | undefined;

  /** @param slowed Called when the commands of a group first wait for a transfer */
  constructor(
    runtime: Runtime,
    budget: Pick<SnapshotOptions, 'nodeBytesMax' | 'nodeEntriesMax'>,
    transfers: Transfers<G>,
    slowed: (group: G) => void,
  ) {
    this.#slowed = slowed;
    const nodeBytes = Math.min(budget.nodeBytesMax, Number.MAX_SAFE_INTEGER);
    this.#runtime = runtime;
    this.#transfers = transfers;
    this.#trailing = new TrailingPeers(runtime);
    this.#limitBytes = nodeBytes * LIMIT_SHARE;
    this.#entryBytesMin = nodeBytes / budget.nodeEntriesMax;
  }

  /** A peer has stored the snapshot at `index`, and now needs the entries after it. */
  delivered(group: G, peer: number, index: number): void {
    this.#trailing.add(group, peer, index, this.#limitBytes * OF_LIMIT.slack);
  }

  /** The index after which peers need the log, because they get a snapshot, or have not caught up since. */
  neededAfter(group: G): number {
    return Math.min(this.#transfers.neededAfter(group), this.#trailing.neededAfter(group));
  }

  /** Whether the logs that are kept for peers have passed their limit, and this group's is the longest. */
  mustDropLog(group: G): boolean {
    const others = [...this.#holders.keys()].filter((each) => each !== group).map((each) => this.#heldBytes(each));
    const own = this.#heldBytes(group);
    // Commands do not wait for an interrupted transfer. Beginning it anew is better than resuming without any budget.
    const isInterrupted =
      this.#transfers.progressOf(group).length === 0 && this.#trailing.neededAfter(group) === Infinity;
    if (isInterrupted && own > (this.#limitBytes * OF_LIMIT.planned) / 2) return true;
    return own + sum(others) > this.#limitBytes && own >= Math.max(...others);
  }

  /** Call it after the group applied entries. */
  applied(group: G): void {
    if (!this.#holders.has(group)) {
      if (this.neededAfter(group) === Infinity) return;
      this.#holders.set(group, {
        heldBytes: 0,
        isThrottled: false,
        pausedUntilMs: -Infinity,
        releaseAtMs: -Infinity,
        wasThrottled: false,
      });
    }
    const nowMs = this.#runtime.now();
    if (nowMs - this.#measuredAtMs < MEASURE_MS) return;
    this.#measuredAtMs = nowMs;
    this.#measure();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #measure(): void {
    for (const [group, holder] of this.#holders) {
      holder.heldBytes = this.#heldBytes(group);
      if (group.state === 'running' && this.neededAfter(group) < Infinity) continue;
      this.#holders.delete(group);
      this.#pace(group, holder, []);
    }
    const holders = [...this.#holders.values()];
    const heldBytes = sum(holders.map((holder) => holder.heldBytes));
    const senders = [...this.#holders.keys()].filter((group) => this.#transfers.progressOf(group).length > 0).length;
    const spareBytes = (this.#limitBytes * OF_LIMIT.planned - heldBytes) / senders;
    for (const [group, holder] of this.#holders) {
      const isBraked = heldBytes > this.#limitBytes * OF_LIMIT.brake && holder.heldBytes >= heldBytes / holders.length;
      const backlogs = [
        ...this.#transfers.progressOf(group).map((transfer) => this.#measureTransfer(group, transfer, spareBytes)),
        ...this.#trailing.measure(group),
      ];
      this.#pace(group, holder, isBraked ? backlogs : backlogs.filter(({ isTooLong }) => isTooLong));
    }
    this.#timer?.cancel();
    if (holders.some(({ isThrottled }) => isThrottled))
      this.#timer = this.#runtime.setTimer(MEASURE_MS, () => this.#measure());
  }

  /** @param spareBytes By how much the backlog may still grow until the end of the transfer */
  #measureTransfer(group: G, transfer: TransferProgress, spareBytes: number): Backlog {
    const { index, sentBytes, totalBytes } = transfer;
    const [nowMs, backlogBytes] = [this.#runtime.now(), this.#bytesAfter(group, index)];
    const last = this.#measured.get(transfer) ?? {
      sentBytes,
      backlogBytes,
      allowedBytes: Math.max(backlogBytes, this.#limitBytes * OF_LIMIT.slack),
      advancedAtMs: nowMs,
    };
    let { allowedBytes, advancedAtMs } = last;
    if (sentBytes > last.sentBytes) {
      if (nowMs - advancedAtMs >= STUCK_AFTER_MS) allowedBytes = Math.max(allowedBytes, backlogBytes);
      const unsentBytes = Math.max(totalBytes - last.sentBytes, totalBytes * UNSENT_SHARE_MIN);
      const sentShare = Math.min(1, (sentBytes - last.sentBytes) / unsentBytes);
      allowedBytes += sentShare * Math.max(0, backlogBytes + spareBytes - allowedBytes);
      advancedAtMs = nowMs;
    }
    this.#measured.set(transfer, { sentBytes, backlogBytes, allowedBytes, advancedAtMs });
    return { addedBytes: backlogBytes - last.backlogBytes, isTooLong: backlogBytes > allowedBytes, advancedAtMs };
  }

  /** Commands wait while one of these backlogs has a peer that advances. Otherwise they go on at a fixed rate. */
  #pace(group: G, holder: Holder, awaited: readonly Backlog[]): void {
    const nowMs = this.#runtime.now();
    if (!holder.isThrottled) {
      const addedBytes = Math.max(0, ...awaited.map((backlog) => backlog.addedBytes));
      holder.pausedUntilMs = nowMs + Math.min(STUCK.pauseMsMax, addedBytes / STUCK.rate);
      holder.releaseAtMs = nowMs + PAUSE_MS_MAX;
    }
    const isThrottled =
      nowMs < holder.releaseAtMs &&
      awaited.some(({ advancedAtMs }) => nowMs < Math.max(holder.pausedUntilMs, advancedAtMs + STUCK_AFTER_MS));
    if (isThrottled !== holder.isThrottled) group.requests.throttleProposals(isThrottled);
    if (isThrottled && !holder.wasThrottled) this.#slowed(group);
    holder.wasThrottled ||= isThrottled;
    holder.isThrottled = isThrottled;
  }

  #heldBytes(group: G): number {
    const index = group.state === 'running' ? this.neededAfter(group) : Infinity;
    return index === Infinity ? 0 : this.#bytesAfter(group, index);
  }

  #bytesAfter({ log, appliedIndex }: G, index: number): number {
    const entries = Math.min(log.length, appliedIndex - index);
    return Math.max(log.bytesAfter(index) ?? log.bytes, entries * this.#entryBytesMin);
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
