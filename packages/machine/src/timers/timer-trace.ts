import { shown } from '@flotilla/errors/internal';
import {
  decodeTrace,
  encodeChecked,
  encodeTrace,
  type Failure,
  isError,
  type TraceRecord,
} from '@flotilla/machine-format/internal';
import type { TimerFailure } from './timer-failure.js';

/** The trace of an instance after more of its timers have failed. */
export function traceWith(
  stored: Uint8Array | undefined,
  failures: readonly TimerFailure[],
  nowMs: number,
): Uint8Array {
  const added = failures.map(({ id, command, args, error }) => ({
    id,
    command,
    args: encodeChecked(args),
    failedAtMs: Math.max(0, Math.floor(nowMs)),
    error: failureOf(error),
  }));
  return encodeTrace([...recordsIn(stored), ...added]);
}

function recordsIn(stored: Uint8Array | undefined): readonly TraceRecord[] {
  try {
    return stored === undefined ? [] : decodeTrace(stored);
  } catch {
    // A client has overwritten the key. That must not hold up the timers.
    return [];
  }
}

const TEXT_LENGTH_MAX = 1_000;

/** What is stored of a thrown value. */
export function failureOf(thrown: unknown): Failure {
  const { name, message } = described(thrown);
  const cut = (text: string): string => text.slice(0, TEXT_LENGTH_MAX).toWellFormed();
  return { name: cut(name), message: cut(message) };
}

function described(thrown: unknown): Failure {
  try {
    if (isError(thrown)) return { name: `${thrown.name}`, message: `${thrown.message}` };
    return { name: 'Error', message: `the command threw ${shown(thrown)}` };
  } catch {
    return { name: 'Error', message: 'the thrown value cannot be read' };
  }
}
