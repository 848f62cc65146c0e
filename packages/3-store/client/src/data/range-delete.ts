import { compare } from '@flotilla/bytes';
import { FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import {
  deleteRangeOperation,
  isWideRange,
  keyAfter,
  type KeyRange,
  namesReservedKeys,
  type RangeAnswer,
  rangeOperation,
  reservedKindOf,
  vshardOfRange,
} from '@flotilla/protocol/internal';
import { reasonOf } from '../client-errors.js';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import { groupAnswer, type GroupAnswer } from './answers.js';
import type { Caller } from './call.js';
import type { Destination } from './destination.js';
import { readMerged } from './group-reads.js';
import { KeyValuePair } from './key-value-pair.js';
import type { DeleteOptions } from './requests.js';
import type { DeleteResult, WriteResult } from './results.js';
import { acrossSplits, spreadOf } from './spread.js';

/** Keys that one step deletes. Other requests run between steps. */
const STEP_KEYS = 2_000;

/** With this many groups, it is worth a round trip to ask which of them have keys in the range. */
const PROBED_GROUPS_MIN = 32;

/** The limits that depend on how many keys a range has, and how large they are. */
const RANGE_LIMITS: ReadonlySet<string> = new Set([
  'keys read by one command',
  'keys written by one command',
  'bytes in one answer',
]);

/** Whether a group refused a command because its ranges hold too much. */
function exceedsRangeLimit(error: unknown): error is FlotillaError<'LimitExceeded'> {
  return isFlotillaError(error, 'LimitExceeded') && RANGE_LIMITS.has(error.details.limit);
}

/** Adds advice to the error of a transaction whose ranges hold too much. */
export function explainLargeTxn(error: unknown): never {
  if (!exceedsRangeLimit(error)) throw error;
  const message = `${reasonOf(error)}. Use smaller ranges, or call delete() or scan() outside the transaction: they work in steps`;
  throw new FlotillaError(error.code, { message, details: error.details, outcome: error.outcome, cause: error });
}

/** One call of `delete`. Each group deletes its keys in one revision, or, if they are too many for that, in steps. */
export class RangeDelete {
  readonly #view: ClusterView;
  readonly #caller: Caller;
  readonly #range: KeyRange;
  readonly #keyspace: number;
  readonly #options: DeleteOptions;
  readonly #prevKvs: KeyValuePair[] = [];
  /** The last write in each group. */
  readonly #writes = new Map<number, WriteResult>();
  readonly #failures: FlotillaError[] = [];
  #deleted = 0;

  constructor(view: ClusterView, caller: Caller, range: KeyRange, options: DeleteOptions) {
    this.#view = view;
    // A timeout that was given is for the whole call; the default is for each step.
    this.#caller = options.timeoutMs === undefined ? caller : caller.within(options.timeoutMs);
    this.#range = range;
    this.#keyspace = options.keyspace ?? 0;
    this.#options = options;
  }

  /** Settles when every group is done or has failed, so that an error has the whole count. */
  async run(): Promise<DeleteResult> {
    const { destinations } = spreadOf(this.#view, this.#keyspace, this.#range);
    await acrossSplits(
      this.#view,
      destinations.length < PROBED_GROUPS_MIN ? destinations : await this.#withoutEmpty(destinations),
      (to) => this.#deleteIn(to),
      (calls) => Promise.all(calls.map((call) => call.catch((error: unknown) => this.#failed(error)))),
    );
    const failure = this.#failures.find(({ outcome }) => outcome === 'unknown') ?? this.#failures[0];
    if (failure !== undefined) throw this.#deleted === 0 ? failure : partlyDeleted(failure, this.#deleted);
    return {
      deleted: this.#deleted,
      prevKvs: this.#prevKvs.sort((a, b) => compare(a.key, b.key)),
      writes: [...this.#writes.values()].sort((a, b) => a.group - b.group),
    };
  }

  /**
   * Leaves out the groups that have nothing to delete, and so need no entry in their logs. The first group stays, so
   * that a delete which is not allowed still fails.
   */
  async #withoutEmpty(destinations: readonly Destination[]): Promise<readonly Destination[]> {
    if (this.#caller.isBound || this.#options.lock !== undefined) return destinations;
    const operation = rangeOperation(this.#range, { limit: 1, keysOnly: true, count: 'returned' });
    const commandFor = () => ({ keyspace: 0, operation });
    const reads = destinations
      .slice(1)
      .map(({ group, splits = 0 }) => ({ group, splits, revision: 0, isCompacted: false }));
    const query = { name: 'delete', consistency: 'linearizable', options: this.#options, commandFor } as const;
    // A token may allow the delete, but no read.
    for (const { outcomes } of await readMerged(this.#view, this.#caller, reads, query).catch(() => [])) {
      for (const [group, { state, value }] of outcomes) {
        if (state === 'empty') this.#writes.set(group, { group, revision: value });
      }
    }
    return destinations.filter(({ group }) => !this.#writes.has(group));
  }

  #failed(error: unknown): [] {
    this.#failures.push(toFlotillaError(error));
    return [];
  }

  /** After a split it is called again for each part, and finds only the keys that are left. */
  async #deleteIn(to: Destination): Promise<void> {
    const { end } = this.#range;
    let { key } = this.#range;
    if (await this.#tryDelete(this.#range, to)) return;
    const isWide = isWideRange(this.#keyspace, this.#range);
    for (;;) {
      const { kvs, more } = await this.#nextKeys({ key, end }, to);
      const last = more ? kvs.at(-1)?.key : undefined;
      // A page of one large pair has no later key that could end the step.
      const step = last !== undefined && kvs.length === 1 ? { key: last, end: undefined } : { key, end: last ?? end };
      if (isWide && namesReservedKeys(this.#keyspace, step)) await this.#deleteUserKeys(kvs, to);
      // The step is refused only if others have filled its range since it was read.
      else if (!(await this.#tryDelete(step, to))) continue;
      if (last === undefined) return;
      key = step.end ?? keyAfter(last);
    }
  }

  /**
   * A step that lies within a reserved prefix would delete the reserved keys too, although the call does not name them.
   */
  async #deleteUserKeys(kvs: RangeAnswer['kvs'], to: Destination): Promise<void> {
    for (const { key } of kvs) {
      if (reservedKindOf(this.#keyspace, key) === undefined) await this.#tryDelete({ key, end: undefined }, to);
    }
  }

  /** With `prevKv`, the page has the values too. So it ends before the answer of the step would be too large. */
  async #nextKeys(range: KeyRange, to: Destination): Promise<RangeAnswer> {
    const keysOnly = this.#options.prevKv !== true;
    const operation = rangeOperation(range, { limit: STEP_KEYS, keysOnly, count: 'returned' });
    const command = { keyspace: this.#keyspace, operation };
    const at = this.#destinationOf(range, to);
    return this.#caller.send(
      { mode: 'linearizable', name: 'delete', command, to: at, options: this.#options },
      (answer) => answer,
    );
  }

  /** Resolves to false if the range holds too much for one command. */
  async #tryDelete(range: KeyRange, to: Destination): Promise<boolean> {
    const command = { keyspace: this.#keyspace, operation: deleteRangeOperation(range, this.#options) };
    const at = this.#destinationOf(range, to);
    try {
      this.#count(await this.#caller.write('delete', command, at, this.#options, groupAnswer));
      return true;
    } catch (error) {
      if (exceedsRangeLimit(error)) return false;
      throw error;
    }
  }

  #count({ group, revision, answer }: GroupAnswer<'deleteRange'>): void {
    this.#deleted += answer.deleted;
    for (const kv of answer.prevKvs) this.#prevKvs.push(new KeyValuePair(kv));
    this.#writes.set(group, { group, revision });
  }

  /** A part of the range that lies within one hash tag must be sent to the tag's vShard. */
  #destinationOf(range: KeyRange, to: Destination): Destination {
    const vshard = this.#keyspace === 0 ? vshardOfRange(range) : undefined;
    return vshard === undefined ? to : { vshard, group: 0 };
  }
}

function partlyDeleted(failure: FlotillaError, deleted: number): FlotillaError {
  const count = `${failure.outcome === 'unknown' ? 'at least ' : ''}${deleted} ${deleted === 1 ? 'key was' : 'keys were'}`;
  const reason = reasonOf(failure).replace(/; nothing was \w+/, '');
  const details = Object.assign({ deleted }, failure.details);
  return new FlotillaError(failure.code, {
    message: `the delete is partly done: ${count} deleted. Repeat it to delete the rest. It stopped because: ${reason}`,
    details,
    outcome: 'unknown',
    cause: failure,
  });
}
