import { sum } from '@flotilla/bytes/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Group } from '../group/group.js';
import { type Allowance, UNLIMITED, WriteBudget } from '../group/write-budget.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { type Backlog, STUCK_AFTER_MS, type TrailedGroup, TrailingPeers } from './trailing-peers.js';

/** The part of the node's budget that transfers may hold together. The snapshot policy uses the other half. */
const LIMIT_SHARE = 1 / 2;
/**
 * Parts of that limit.
 *
 * - `slack`: a backlog may first grow by this much, so that a short transfer or restore refuses no command.
 * - `planned`: the running transfers spend this much.
 * - `reserve`: the part of `planned` that the groups keep for their light writers.
 * - `brake`: from here on, the groups with the longest backlogs have no spare bytes, whatever their peers have taken.
 * - `interrupted`: a transfer that was interrupted resumes only while its log is shorter.
 */
const OF_LIMIT = { slack: 1 / 16, planned: 3 / 4, reserve: 1 / 8, brake: 7 / 8, interrupted: 1 / 4 };
/** Files can grow while they are sent, so at least this part of a snapshot always counts as unsent. */
const UNSENT_SHARE_MIN = 1 / 16;
/** The rate of commands while a peer is stuck, in bytes per ms, and how many bytes may be saved. */
const STUCK = { rate: 500, burstBytes: 1_000_000 };
/** The time between two measurements of the backlogs, in ms. */
const MEASURE_MS = 20;

/** The part of a group that is paced. */
export interface PacedGroup extends TrailedGroup, Pick<Group, 'id' | 'state'> {
  readonly requests: Pick<Group['requests'], 'budget'>;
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
  readonly budget: WriteBudget;
  heldBytes: number;
  /** The bytes that are spare while a peer is stuck. */
  stuckSpareBytes: number;
}

/**
 * Gives a machine on disk a budget of bytes while its snapshot is sent, and until the peer has caught up. That can take
 * hours, and the log after the snapshot stays in memory. So each byte that is sent allows the commands an equal part of
 * the memory that is left. At full speed the log would reach its limit first, and the peer would need one snapshot
 * after another. Serving comes before any transfer, so a peer that is stuck lets the log reach the limit.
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
  #measuredAtMs = -Infinity;

  /** @param slowed Called when a group first refuses a command for a transfer */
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
    // An interrupted transfer limits no command. Beginning it anew is better than resuming without any budget.
    const isInterrupted =
      this.#transfers.progressOf(group).length === 0 && this.#trailing.neededAfter(group) === Infinity;
    if (isInterrupted && own > this.#limitBytes * OF_LIMIT.interrupted) return true;
    return own + sum(others) > this.#limitBytes && own >= Math.max(...others);
  }

  /** Call it after the group applied entries. */
  applied(group: G): void {
    if (!this.#holders.has(group)) {
      if (this.neededAfter(group) === Infinity) return;
      this.#holders.set(group, { budget: this.#newBudget(group), heldBytes: 0, stuckSpareBytes: 0 });
      return this.#measure();
    }
    this.#refresh();
  }

  #newBudget(group: G): WriteBudget {
    let wasReported = false;
    const refused = (): void => {
      if (!wasReported) this.#slowed(group);
      wasReported = true;
    };
    const source = { now: () => this.#runtime.now(), refresh: () => this.#refresh(), refused };
    return (group.requests.budget = new WriteBudget(group.id, source, this.#entryBytesMin));
  }

  #refresh(): void {
    if (this.#runtime.now() - this.#measuredAtMs >= MEASURE_MS) this.#measure();
  }

  #measure(): void {
    const nowMs = this.#runtime.now();
    const passedMs = nowMs - this.#measuredAtMs;
    this.#measuredAtMs = nowMs;
    for (const [group, holder] of this.#holders) {
      holder.heldBytes = this.#heldBytes(group);
      if (group.state === 'running' && this.neededAfter(group) < Infinity) continue;
      this.#holders.delete(group);
      group.requests.budget = undefined;
      holder.budget.allow(UNLIMITED);
    }
    const { size } = this.#holders;
    const heldBytes = sum([...this.#holders.values()].map((holder) => holder.heldBytes));
    const senders = [...this.#holders.keys()].filter((group) => this.#transfers.progressOf(group).length > 0).length;
    const plannedBytes = (this.#limitBytes * (OF_LIMIT.planned - OF_LIMIT.reserve) - heldBytes) / senders;
    const roomBytes = this.#limitBytes * OF_LIMIT.brake - heldBytes;
    const reserveBytes = (this.#limitBytes * OF_LIMIT.reserve) / size;
    for (const [group, holder] of this.#holders) {
      const backlogs = [
        ...this.#transfers.progressOf(group).map((transfer) => this.#measureTransfer(group, transfer, plannedBytes)),
        ...this.#trailing.measure(group),
      ];
      const addedBytes = Math.max(0, ...backlogs.map((backlog) => backlog.addedBytes));
      const savedBytes = Math.min(STUCK.burstBytes, holder.stuckSpareBytes + passedMs * STUCK.rate);
      const isStuck = ({ advancedAtMs }: Backlog): boolean => nowMs - advancedAtMs >= STUCK_AFTER_MS;
      holder.stuckSpareBytes = backlogs.some(isStuck) ? savedBytes - addedBytes : 0;
      const brakeBytes = roomBytes < 0 && holder.heldBytes >= heldBytes / size ? roomBytes : Infinity;
      const allowances = backlogs.map((backlog): Allowance => {
        const spareBytes = Math.min(backlog.spareBytes, brakeBytes);
        if (isStuck(backlog))
          return { spareBytes: Math.max(spareBytes, holder.stuckSpareBytes), reserveBytes, writeBytesMax: Infinity };
        const writeBytesMax = Math.max(roomBytes, this.#limitBytes * OF_LIMIT.slack);
        return { spareBytes, reserveBytes: Math.min(reserveBytes, backlog.reserveBytesMax), writeBytesMax };
      });
      holder.budget.allow(allowances.reduce(strictest, UNLIMITED));
    }
  }

  /** @param plannedBytes By how much the backlog may still grow until the end of the transfer */
  #measureTransfer(group: G, transfer: TransferProgress, plannedBytes: number): Backlog {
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
      allowedBytes += sentShare * Math.max(0, backlogBytes + plannedBytes - allowedBytes);
      advancedAtMs = nowMs;
    }
    this.#measured.set(transfer, { sentBytes, backlogBytes, allowedBytes, advancedAtMs });
    const addedBytes = backlogBytes - last.backlogBytes;
    return { addedBytes, spareBytes: allowedBytes - backlogBytes, reserveBytesMax: Infinity, advancedAtMs };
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

function strictest(one: Allowance, other: Allowance): Allowance {
  return {
    spareBytes: Math.min(one.spareBytes, other.spareBytes),
    reserveBytes: Math.min(one.reserveBytes, other.reserveBytes),
    writeBytesMax: Math.min(one.writeBytesMax, other.writeBytesMax),
  };
}
