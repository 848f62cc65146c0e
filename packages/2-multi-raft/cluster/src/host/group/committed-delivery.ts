import { invariant } from '@flotilla/errors';
import {
  type ApplyWork,
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
  type Message,
  type RawNode,
} from '@flotilla/raft-core';
import type { SnapshotMark } from '@flotilla/storage';
import type { StateMachine } from '../state-machine.js';
import type { AppliedWatermark } from './applied-watermark.js';
import { ApplyQueue, type Delivery } from './apply-queue.js';
import type { GroupLog } from './group-log.js';
import type { GroupObserver } from './group-observer.js';
import type { GroupLimits } from './group-options.js';
import type { GroupRequests } from './group-requests.js';
import { applyChecked } from './machine-checks.js';
import { isThenable, type MachineTurns } from './machine-turns.js';

const NONE: readonly Message[] = [];
/** Entries that a turn applies before it first reads the clock. */
const FIRST_RUN_ENTRIES = 128;
/** A turn ends after so many entries that write files. One of a few bytes may write 1 MiB, or read cold pages. */
const FILE_ENTRIES = 32;

/** The part of a group that the delivery uses. */
interface DeliveredGroup {
  readonly id: number;
  readonly raw: RawNode;
  readonly log: GroupLog;
  readonly machine: StateMachine;
  readonly turns: MachineTurns;
  readonly ticks: number;
  readonly requests: GroupRequests;
  readonly watermark: AppliedWatermark;
  readonly limits: GroupLimits;
  readonly host: { readonly observer: Required<GroupObserver>; persistCommit(group: number): void };
  wake(): void;
  fail(cause: unknown, doing: string): void;
}

/** Commands whose `apply` has returned a promise. */
interface Batch {
  readonly run: Delivery;
  /** Undefined until the promise has resolved. */
  results: readonly Uint8Array[] | undefined;
}

/**
 * Delivers committed entries in log order: commands to the state machine, and membership changes to the core. Delivery
 * pauses while a snapshot is restored. An asynchronous machine has one batch under way, which a later turn of the loop
 * finishes.
 *
 * A membership change waits until its commit index is durable, because it may remove the voters that could confirm it
 * after a crash. Otherwise a group that shrinks from two to one might never elect a leader again.
 */
export class CommittedDelivery {
  /** Bytes of commands applied since the newest snapshot. */
  bytesSinceSnapshot = 0;
  /** Set while a machine on disk opens, or writes a checkpoint. */
  isPaused = false;
  /** The last command that the state machine was given. It is beyond the applied index only if the machine threw. */
  triedIndex = 0;
  readonly #group: DeliveredGroup;
  readonly #queue = new ApplyQueue();
  #confState: ConfState;
  #installing: SnapshotMark | undefined;
  #batch: Batch | undefined;
  /** Its turn at the machine; see `MachineTurns`. */
  #turn: 'none' | 'awaited' | 'taken' = 'none';
  /** The group's tick at which it began to wait for the machine. */
  #busySince: number | undefined;
  /** The durable commit index, and the one that a membership change waits for. */
  #commitDurable: number;
  #commitAwaited = 0;

  constructor(group: DeliveredGroup) {
    this.#group = group;
    this.#confState = group.log.initialState().confState;
    this.#commitDurable = group.log.hardState.commit;
  }

  /** The configuration as of the applied index. */
  get confState(): ConfState {
    return this.#confState;
  }

  get isInstalling(): boolean {
    return this.#installing !== undefined;
  }

  /** Whether entries can be delivered now. */
  get isDue(): boolean {
    if (this.#batch !== undefined) return this.#batch.results !== undefined;
    return this.#turn !== 'awaited' && this.#hasWork;
  }

  /** For how many ticks it has waited for a batch, or for the queries before one. Undefined if it does not wait. */
  get busyTicks(): number | undefined {
    return this.#busySince === undefined ? undefined : this.#group.ticks - this.#busySince;
  }

  get #hasWork(): boolean {
    if (this.isPaused) return false;
    return this.#installing === undefined && this.#commitAwaited <= this.#commitDurable && !this.#queue.isEmpty;
  }

  push(work: ApplyWork): void {
    this.#queue.push(work);
  }

  /** Drops the entries that wait for delivery. */
  clear(): void {
    this.#abandon();
    this.#queue.takeAll();
  }

  /** Replaces the waiting entries with a snapshot. Returns their responses to the core. */
  install(mark: SnapshotMark): readonly Message[] {
    this.#installing = mark;
    this.#abandon();
    return this.#queue.takeAll().flatMap(({ responses }) => responses);
  }

  /** A batch that is still running keeps the machine until it ends, and then counts for nothing. */
  #abandon(): void {
    const isRunning = this.#batch !== undefined && this.#batch.results === undefined;
    if (isRunning) this.#turn = 'none';
    else this.#endTurn();
    this.#batch = undefined;
  }

  #endTurn(): void {
    if (this.#turn !== 'taken') return;
    this.#turn = 'none';
    this.#busySince = undefined;
    this.#group.turns.release();
  }

  /** Resumes delivery after a restored snapshot. Returns false if another snapshot is expected. */
  installed(mark: SnapshotMark): boolean {
    if (this.#installing?.index !== mark.index) return false;
    this.#installing = undefined;
    this.#confState = mark.confState;
    this.bytesSinceSnapshot = 0;
    this.#advanceApplied(mark.index);
    return true;
  }

  /** A hard state with this commit index is durable. Returns whether a membership change waited for it. */
  commitDurable(commit: number): boolean {
    if (commit <= this.#commitDurable) return false;
    const awaited = this.#commitAwaited > this.#commitDurable;
    this.#commitDurable = commit;
    return awaited;
  }

  /**
   * Delivers entries, at most `applyEntriesMax` and `applyBytesMax`, until `isOver`. The runs double in length, so a
   * fast state machine gets few calls and a slow one cannot block the loop.
   */
  deliver(isOver: () => boolean): void {
    const batch = this.#batch;
    if (batch !== undefined) {
      if (batch.results === undefined) return;
      this.#finishCommands(batch.run, batch.results);
      this.#batch = undefined;
      this.#done(batch.run);
      // Snapshots and queries that have waited come before the next batch.
      this.#endTurn();
    }
    if (this.#turn === 'none' && !this.#group.turns.isFree) {
      if (this.#hasWork) this.#takeTurn();
      return;
    }
    this.#deliverRuns(isOver);
    if (this.#batch === undefined) this.#endTurn();
  }

  #takeTurn(): void {
    this.#turn = 'awaited';
    this.#busySince = this.#group.ticks;
    const start = (): void => {
      this.#turn = 'taken';
      if (this.#batch !== undefined) return;
      if (this.#hasWork) this.#group.wake();
      else this.#endTurn();
    };
    this.#group.turns.take(start, () => (this.#turn = 'none'));
  }

  #deliverRuns(isOver: () => boolean): void {
    const { id, limits, machine } = this.#group;
    const [entriesMax, files] = [limits.applyEntriesMax, machine.runningAhead];
    const [runMax, fileEntriesMax] =
      files === undefined ? [Infinity, 0] : [FILE_ENTRIES, files.fileEntries + FILE_ENTRIES];
    let entries = 0;
    let bytes = 0;
    while (this.isDue && entries < entriesMax && bytes < limits.applyBytesMax) {
      if (entries > 0 && (isOver() || (files !== undefined && files.fileEntries >= fileEntriesMax))) return;
      const runEntries = Math.min(Math.max(FIRST_RUN_ENTRIES, entries), entriesMax - entries, runMax);
      const run = this.#queue.next(runEntries, limits.applyBytesMax - bytes);
      invariant(run !== undefined, () => `group ${id} has apply work without entries`);
      if (!this.#mayDeliver(run)) return;
      this.#deliverRun(run);
      if (this.#batch !== undefined) return;
      entries += run.entries.length;
      bytes += run.bytes;
      this.#done(run);
    }
  }

  #done(run: Delivery): void {
    for (const response of this.#queue.done(run)?.responses ?? NONE) this.#group.raw.step(response);
  }

  #mayDeliver(delivery: Delivery): boolean {
    if (delivery.kind !== 'conf-change' || delivery.last <= this.#commitDurable) return true;
    this.#commitAwaited = delivery.last;
    this.#group.host.persistCommit(this.#group.id);
    return false;
  }

  #deliverRun(delivery: Delivery): void {
    const { id: group, watermark } = this.#group;
    const { entries, last } = delivery;
    const first = entries[0]?.index ?? 0;
    invariant(first === watermark.index + 1, () => `group ${group} delivers ${first} after ${watermark.index}`);
    switch (delivery.kind) {
      case 'commands':
        this.#deliverCommands(delivery);
        return;
      case 'conf-change':
        this.#deliverConfChange(delivery);
        return;
      case 'empty':
        this.#advanceApplied(last);
        for (const entry of entries) this.#appliedNonCommand(entry.index, entry.term, undefined);
    }
  }

  #deliverCommands(run: Delivery): void {
    const { entries, last } = run;
    const { machine } = this.#group;
    this.triedIndex = last;
    const results = applyChecked(machine, entries);
    if (isThenable(results)) void this.#awaitBatch({ run, results: undefined }, results);
    else this.#finishCommands(run, results);
  }

  async #awaitBatch(batch: Batch, results: Promise<readonly Uint8Array[]>): Promise<void> {
    const group = this.#group;
    this.#batch = batch;
    if (this.#turn === 'none') this.#takeTurn();
    invariant(this.#turn === 'taken', 'a batch begins only while the machine is free');
    this.#busySince = group.ticks;
    try {
      batch.results = await results;
    } catch (error) {
      group.fail(error, `applying the entries after ${group.watermark.index}`);
    }
    if (this.#batch === batch) return group.wake();
    this.#busySince = undefined;
    group.turns.release();
  }

  #finishCommands({ entries, last, bytes }: Delivery, results: readonly Uint8Array[]): void {
    const { requests } = this.#group;
    this.bytesSinceSnapshot += bytes;
    this.#advanceApplied(last);
    const { table, confChanges } = requests;
    if (table.size > 0) {
      for (let at = 0; at < entries.length; at++) {
        const entry = entries[at];
        const result = results[at];
        if (entry !== undefined && result !== undefined) table.applied(entry.index, entry.term, result);
      }
    }
    if (confChanges.size > 0) confChanges.applied(last, 0, undefined);
  }

  #deliverConfChange({ entries, last, lastTerm }: Delivery): void {
    const { id: group, raw, log, requests, host } = this.#group;
    const [entry] = entries;
    invariant(entry !== undefined, 'a delivery holds an entry');
    const change = readConfChange(entry);
    const before = this.#confState;
    this.#confState = raw.applyConfChange(change, last);
    requests.lease.end();
    log.confChanged(last, this.#confState);
    this.#advanceApplied(last);
    this.#appliedNonCommand(last, lastTerm, this.#confState);
    host.observer.confChangeApplied({
      group,
      index: last,
      type: entry.type,
      targets: targetsOf(change),
      context: change.context,
      before,
      after: this.#confState,
    });
  }

  #advanceApplied(index: number): void {
    this.#group.watermark.advance(index);
    this.#group.requests.reads.appliedTo(index);
  }

  #appliedNonCommand(index: number, term: number, confState: ConfState | undefined): void {
    const { table, confChanges } = this.#group.requests;
    if (table.size > 0) table.skipped(index, term);
    confChanges.applied(index, term, confState);
  }
}

/**
 * Decodes the membership change in an entry.
 *
 * @throws InvariantViolation for invalid bytes. A committed entry that cannot be read stops its group; it is never
 * skipped.
 */
export function readConfChange(entry: Entry): ConfChange | ConfChangeV2 {
  const change = entry.type === EntryType.ConfChange ? decodeConfChange(entry.data) : decodeConfChangeV2(entry.data);
  invariant(
    change.kind !== 'malformed',
    () =>
      `entry ${entry.index} of term ${entry.term} is not a membership change: ${change.kind === 'malformed' ? change.reason : ''}`,
  );
  return change;
}

/** The nodes that a change names, in its order. */
function targetsOf(change: ConfChange | ConfChangeV2): readonly number[] {
  return change.kind === 'v1' ? [change.nodeId] : change.changes.map((single) => single.nodeId);
}
