// What an instance keeps of its last failures: a list of effects and messages, and a trace of timers.
import {
  decodeValue,
  encodeChecked,
  encodeTrace,
  FAILURES_SUFFIX,
  isObject,
  type OutboxItem,
  TRACE_SUFFIX,
} from '@flotilla/machine-format/internal';
import { recordsIn } from '../timers/timer-trace.js';

const FAILURES_MAX = 10;
const ARGUMENT_BYTES_MAX = 4_096;

export const RECORD_SUFFIXES: readonly string[] = [FAILURES_SUFFIX, TRACE_SUFFIX];

export type FailureRecord = Pick<OutboxItem, 'id' | 'failedAtMs'>;

/** Gives a record itself, a changed one, or undefined to drop it. */
export type Revise = <Record extends FailureRecord>(record: Record) => Record | undefined;

export function failuresWith(stored: Uint8Array | undefined, added: readonly OutboxItem[]): Uint8Array {
  const cut = added.map((item) =>
    encodeChecked(item.args).length > ARGUMENT_BYTES_MAX ? { ...item, args: undefined } : item,
  );
  return encodeChecked([...failuresIn(stored), ...cut].slice(-FAILURES_MAX));
}

function failuresIn(stored: Uint8Array | undefined): readonly OutboxItem[] {
  try {
    const failures = stored && decodeValue(stored);
    return Array.isArray(failures) ? (failures.filter(isObject) as OutboxItem[]) : [];
  } catch {
    // A client has overwritten the key. That must not hold up the record.
    return [];
  }
}

/**
 * The new value of one of the `RECORD_SUFFIXES`: `stored` itself if nothing changes, and undefined if nothing is left.
 */
export function revisedRecords(suffix: string, stored: Uint8Array, revise: Revise): Uint8Array | undefined {
  function revised<Record extends FailureRecord>(
    records: readonly Record[],
    encode: (left: readonly Record[]) => Uint8Array,
  ): Uint8Array | undefined {
    const left = records.flatMap((record) => revise(record) ?? []);
    if (records.every((record, at) => record === left[at])) return stored;
    return left.length === 0 ? undefined : encode(left);
  }
  return suffix === TRACE_SUFFIX ? revised(recordsIn(stored), encodeTrace) : revised(failuresIn(stored), encodeChecked);
}
