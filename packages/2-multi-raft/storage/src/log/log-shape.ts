import { isBytes } from '@flotilla/errors/internal';
import type { Entry, HardState } from '@flotilla/raft-core';
import type { GroupWrite, LogBatch, RecoveredGroup, SnapshotMark } from '../log-engine.js';

/** The range of one group's log, which decides whether a write is valid. */
interface GroupShape {
  /** Index of the first entry, or of the next one if there is none. */
  first: number;
  /** Index of the next entry: one above the last. Always above the mark's index. */
  next: number;
  /** Index of the snapshot mark; 0: none. */
  mark: number;
}

const FRESH: Readonly<GroupShape> = { first: 1, next: 1, mark: 0 };

/**
 * The ranges of all groups of a log after the appends so far. Finds out why a batch violates the contract of LogEngine,
 * in time proportional to the batch.
 */
export class LogShape {
  readonly #groups = new Map<number, GroupShape>();

  /** Starts with the recovered groups. */
  reset(groups: Iterable<Pick<RecoveredGroup, 'group' | 'snapshotMark' | 'entries' | 'packed'>>): void {
    this.#groups.clear();
    for (const found of groups) {
      const { group, snapshotMark } = found;
      const entries = found.packed ?? found.entries;
      const mark = snapshotMark?.index ?? 0;
      const first = entries.at(0)?.index ?? mark + 1;
      this.#groups.set(group, { first, next: first + entries.length, mark });
    }
  }

  /** Starts with the given ranges. */
  resetTo(groups: Iterable<readonly [group: number, first: number, next: number, mark: number]>): void {
    this.#groups.clear();
    for (const [group, first, next, mark] of groups) this.#groups.set(group, { first, next, mark });
  }

  /** Starts with the ranges of another shape. */
  copyFrom(other: LogShape): void {
    this.#groups.clear();
    for (const [group, shape] of other.#groups) this.#groups.set(group, { ...shape });
  }

  /** Why the batch is invalid; undefined if it is valid. Call `take` afterwards. */
  refusal(batch: LogBatch): string | undefined {
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i];
      const reason = write === undefined ? `write ${i} is missing` : this.#refusal(write);
      if (reason !== undefined) return reason;
    }
    if (batch.length > 1 && new Set(batch.map((write) => write.group)).size < batch.length) {
      return 'the batch has two writes for the same group';
    }
    return undefined;
  }

  /** Updates the ranges after a valid batch. */
  take(batch: LogBatch): void {
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i];
      if (write !== undefined) this.#apply(write);
    }
  }

  #refusal(write: GroupWrite): string | undefined {
    const { group, snapshotMark, hardState, entries, compactTo } = write;
    if (!isCount(group)) return `group must be a safe integer ≥ 0, got ${group}`;
    const held = write.removed === true ? FRESH : (this.#groups.get(group) ?? FRESH);
    let { first, next, mark } = held;
    if (snapshotMark !== undefined) {
      const reason = refusalOfMark(snapshotMark);
      if (reason !== undefined) return `group ${group}: ${reason}`;
      if (snapshotMark.index < mark)
        return `group ${group}: snapshot mark ${snapshotMark.index} is below the mark ${mark}`;
      if (next > first && next <= snapshotMark.index && write.resetLog !== true) {
        return `group ${group}: entries end at ${next - 1}, below the snapshot mark ${snapshotMark.index}; set resetLog to start after it`;
      }
      mark = snapshotMark.index;
      if (next === first) first = next = mark + 1;
    }
    if (write.resetLog === true) first = next = mark + 1;
    if (hardState !== undefined && !isHardState(hardState)) return `group ${group}: malformed hard state`;
    const firstNew = entries?.[0];
    if (entries !== undefined && firstNew !== undefined) {
      const reason = refusalOfEntries(entries, firstNew.index);
      if (reason !== undefined) return `group ${group}: ${reason}`;
      if (firstNew.index > next) return `group ${group}: entry ${firstNew.index} leaves a gap after ${next - 1}`;
      if (firstNew.index < first)
        return `group ${group}: entry ${firstNew.index} would replace an entry that is compacted (up to ${first - 1})`;
      next = firstNew.index + entries.length;
      if (next <= mark) return `group ${group}: entries would end at ${next - 1}, below the snapshot mark ${mark}`;
    }
    if (compactTo !== undefined && !(isCount(compactTo) && compactTo <= mark)) {
      return `group ${group}: compaction to ${compactTo} is above the snapshot mark ${mark}`;
    }
    return undefined;
  }

  #apply(write: GroupWrite): void {
    const { group, snapshotMark, entries, compactTo } = write;
    let shape = this.#groups.get(group);
    if (shape === undefined) this.#groups.set(group, (shape = { ...FRESH }));
    if (write.removed === true) Object.assign(shape, FRESH);
    if (snapshotMark !== undefined) {
      shape.mark = snapshotMark.index;
      if (shape.next === shape.first) shape.first = shape.next = shape.mark + 1;
    }
    if (write.resetLog === true) shape.first = shape.next = shape.mark + 1;
    const firstNew = entries?.[0];
    if (entries !== undefined && firstNew !== undefined) shape.next = firstNew.index + entries.length;
    if (compactTo !== undefined) shape.first = Math.max(shape.first, compactTo + 1);
    if (write.removed === true && shape.next === 1 && shape.mark === 0) this.#groups.delete(group);
  }
}

function refusalOfEntries(entries: readonly Entry[], first: number): string | undefined {
  if (!isCount(first) || first === 0) return `entry index must be a safe integer ≥ 1, got ${first}`;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i];
    if (entry === undefined || entry.index !== first + i) return `expected entry ${first + i}, got ${entry?.index}`;
    if (!isCount(entry.term)) return `entry ${entry.index} has invalid term ${entry.term}`;
    if (!(entry.type >= 0 && entry.type <= 255)) return `entry ${entry.index} has invalid type ${entry.type}`;
    if (!isBytes(entry.data)) return `the data of entry ${entry.index} is not a Uint8Array`;
  }
  return undefined;
}

function refusalOfMark(mark: SnapshotMark): string | undefined {
  const { voters, learners, votersOutgoing, learnersNext } = mark.confState;
  if (!isCount(mark.index) || !isCount(mark.term)) return `malformed snapshot mark ${mark.index} in term ${mark.term}`;
  for (const ids of [voters, learners, votersOutgoing, learnersNext]) {
    if (!ids.every(isCount)) return `malformed configuration in the snapshot mark ${mark.index}`;
  }
  return undefined;
}

function isHardState(hardState: HardState): boolean {
  return isCount(hardState.term) && isCount(hardState.vote) && isCount(hardState.commit);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
