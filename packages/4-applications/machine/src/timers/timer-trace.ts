import { decodeTrace, encodeChecked, encodeTrace, type TraceRecord } from '@flotilla/machine-format/internal';
import { failureOf } from '../instance/failure.js';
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

export function recordsIn(stored: Uint8Array | undefined): readonly TraceRecord[] {
  try {
    return stored === undefined ? [] : decodeTrace(stored);
  } catch {
    // A client has overwritten the key. That must not hold up the timers.
    return [];
  }
}
