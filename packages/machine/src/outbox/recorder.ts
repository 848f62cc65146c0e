import {
  AWAITED_PREFIX,
  callOf,
  decodeValue,
  encodeChecked,
  type Failure,
  FAILURES_SUFFIX,
  keyWithSuffix,
  type OutboxItem,
} from '@flotilla/machine-format/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { PendingChanges } from '../instance/pending-changes.js';
import type { Proposer } from '../leader/proposer.js';
import { AT_ONCE } from '../timers/timer-index.js';
import { waitAfter } from '../timers/timer-waits.js';
import type { Turn } from './outbox-keeper.js';

const RETRY_MS = 250;
/** What an instance keeps of its failures. */
const FAILURES_MAX = 10;
const ARGUMENT_BYTES_MAX = 4_096;

/** An item, with the suffix of its key. */
export interface StoredItem {
  readonly suffix: string;
  readonly item: OutboxItem;
}

/** How an item has ended: with an error, or else with a result. */
export interface Ending extends StoredItem {
  readonly result?: unknown;
  readonly error?: Failure | undefined;
}

interface RecorderParts {
  readonly runtime: Runtime;
  readonly proposerFor: (group: number) => Proposer;
  readonly onFailed: (turn: Turn, item: OutboxItem) => void;
}

/**
 * Logs what has become of effects and messages. It runs no user code: the entry that deletes an item sets a timer for
 * its `done` or `failed`. So these commands run once, and wait as any timer does for their code and for room.
 */
export class Recorder {
  readonly #parts: RecorderParts;
  /** By instance, the last record with a failure. They rewrite one key, so they take turns. */
  readonly #failing = new Map<string, Promise<unknown>>();

  constructor(parts: RecorderParts) {
    this.#parts = parts;
  }

  /** Counts an attempt that has failed. */
  retry(turn: Turn, { suffix, item }: StoredItem): Promise<void> {
    return this.#log(turn, suffix, (changes) => {
      changes.required.push(suffix);
      changes.puts.push({ suffix, value: encodeChecked(item) });
    });
  }

  async end(turn: Turn, endings: readonly Ending[]): Promise<void> {
    const { store, address } = turn;
    const failures = endings.flatMap(({ item, error }) =>
      error ? { ...item, failures: item.failures + 1, error } : [],
    );
    const log = (): Promise<void> =>
      this.#log(turn, (endings[0] as Ending).suffix, (changes) => {
        for (const ending of endings) this.#end(turn, ending, changes);
        if (failures.length === 0 || changes.state.head.id === 0) return;
        const value = failuresWith(store.latest(address.stored + FAILURES_SUFFIX)?.value, failures);
        changes.puts.push({ suffix: FAILURES_SUFFIX, value });
      });
    if (failures.length === 0) return log();
    const logged = this.#failing.get(address.stored)?.then(log, log) ?? log();
    this.#failing.set(address.stored, logged);
    try {
      await logged;
    } finally {
      if (this.#failing.get(address.stored) === logged) this.#failing.delete(address.stored);
    }
    for (const item of failures) this.#parts.onFailed(turn, item);
  }

  #end({ store, address }: Turn, { suffix, item, result, error }: Ending, changes: PendingChanges): void {
    changes.deletes.push(suffix);
    const awaited = AWAITED_PREFIX + item.id;
    if (changes.state.head.id === 0 || store.latest(address.stored + awaited) === undefined) return;
    changes.deletes.push(awaited);
    const command = error === undefined ? item.done : item.failed;
    if (command === undefined) return;
    changes.setTimer(AT_ONCE, callOf(command, [error ?? result, ...(item.args ?? [])]));
  }

  /** Tries until the item is gone or another member leads, since a result that is dropped costs another run. */
  async #log(turn: Turn, suffix: string, edit: (changes: PendingChanges) => void): Promise<void> {
    const { runtime, proposerFor } = this.#parts;
    const { group, store, address, signal } = turn;
    while (store.latest(keyWithSuffix(address.stored, suffix)) !== undefined) {
      try {
        return await proposerFor(group).edit(turn, edit);
      } catch (error) {
        turn.troubled(waitAfter(error).reason);
        await delay(runtime, RETRY_MS, signal);
      }
    }
  }
}

function failuresWith(stored: Uint8Array | undefined, added: readonly OutboxItem[]): Uint8Array {
  const cut = added.map((item) =>
    encodeChecked(item.args).length > ARGUMENT_BYTES_MAX ? { ...item, args: undefined } : item,
  );
  return encodeChecked([...failuresIn(stored), ...cut].slice(-FAILURES_MAX));
}

function failuresIn(stored: Uint8Array | undefined): readonly unknown[] {
  try {
    const failures = stored && decodeValue(stored);
    return Array.isArray(failures) ? failures : [];
  } catch {
    // A client has overwritten the key. That must not hold up the record.
    return [];
  }
}
