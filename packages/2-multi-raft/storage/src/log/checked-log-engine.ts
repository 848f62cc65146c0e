import { invariant } from '@flotilla/errors';
import type { HardState } from '@flotilla/raft-core';
import type { Durability } from '../files.js';
import type { GroupWrite, LogBatch, LogEngine, LogEngineStats, RecoveredGroup } from '../log-engine.js';
import { LogShape } from './log-shape.js';

/** The state that the checks keep for a group, besides the range of its log. */
interface GroupHistory {
  hardState: HardState | undefined;
  lastTerm: number;
  lastIndex: number;
}

/**
 * Wraps an engine and checks that its caller follows the contract: no gaps, at most one write per group and batch, no
 * compaction above the mark, and no decreasing terms. For hard states it checks the Raft paper (figure 2, "persistent
 * state"): the term never decreases, the vote never changes within a term, and the commit index neither decreases nor
 * exceeds the log.
 *
 * @throws {InvariantViolation} from `append` and `recover`: a bug in the caller.
 */
export function checkedLogEngine(engine: LogEngine): LogEngine {
  return new CheckedLogEngine(engine);
}

class CheckedLogEngine implements LogEngine {
  readonly #engine: LogEngine;
  readonly #shape = new LogShape();
  readonly #histories = new Map<number, GroupHistory>();
  #recovered = false;
  #closed = false;

  constructor(engine: LogEngine) {
    this.#engine = engine;
  }

  get durability(): Durability {
    return this.#engine.durability;
  }

  async recover(): Promise<readonly RecoveredGroup[]> {
    invariant(!this.#recovered, 'recover must be called only once');
    this.#recovered = true;
    const groups = await this.#engine.recover();
    this.#shape.reset(groups);
    for (const { group, hardState, snapshotMark, entries } of groups) {
      const last = entries.at(-1);
      this.#histories.set(group, {
        hardState,
        lastTerm: last?.term ?? snapshotMark?.term ?? 0,
        lastIndex: last?.index ?? snapshotMark?.index ?? 0,
      });
    }
    return groups;
  }

  async append(batch: LogBatch): Promise<void> {
    invariant(this.#recovered, 'append must be called after recover');
    invariant(!this.#closed, 'append must be called before close');
    const reason = this.#shape.refusal(batch);
    invariant(reason === undefined, () => `invalid batch: ${reason}`);
    this.#shape.take(batch);
    for (const write of batch) this.#check(write);
    await this.#engine.append(batch);
  }

  stats(): LogEngineStats {
    return this.#engine.stats();
  }

  close(): Promise<void> {
    this.#closed = true;
    return this.#engine.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #check(write: GroupWrite): void {
    const { group, snapshotMark, hardState, entries } = write;
    let history = this.#histories.get(group);
    if (history === undefined || write.removed === true) {
      history = { hardState: undefined, lastTerm: 0, lastIndex: 0 };
      this.#histories.set(group, history);
    }
    if (snapshotMark !== undefined && (write.resetLog === true || snapshotMark.index > history.lastIndex)) {
      history.lastTerm = snapshotMark.term;
      history.lastIndex = snapshotMark.index;
    }
    checkTerms(group, entries ?? []);
    const last = entries?.at(-1);
    if (last !== undefined) {
      history.lastTerm = last.term;
      history.lastIndex = last.index;
    }
    if (hardState === undefined) return;
    checkHardState(group, history, hardState);
    history.hardState = hardState;
  }
}

function checkTerms(group: number, entries: NonNullable<GroupWrite['entries']>): void {
  let before = 0;
  for (const { index, term } of entries) {
    invariant(
      term >= before,
      () => `group ${group}: entry ${index} has term ${term}, but the previous entry has term ${before}`,
    );
    before = term;
  }
}

function checkHardState(group: number, history: GroupHistory, next: HardState): void {
  const { hardState: before, lastIndex, lastTerm } = history;
  invariant(
    next.commit <= lastIndex,
    () => `group ${group}: commit ${next.commit} is above the last index ${lastIndex}`,
  );
  invariant(
    next.term >= lastTerm,
    () => `group ${group}: term ${next.term} is below the last entry's term ${lastTerm}`,
  );
  if (before === undefined) return;
  invariant(next.term >= before.term, () => `group ${group}: the term decreases from ${before.term} to ${next.term}`);
  invariant(
    next.commit >= before.commit,
    () => `group ${group}: commit decreases from ${before.commit} to ${next.commit}`,
  );
  invariant(
    next.term > before.term || before.vote === 0 || next.vote === before.vote,
    () => `group ${group}: the vote in term ${next.term} changes from ${before.vote} to ${next.vote}`,
  );
}
