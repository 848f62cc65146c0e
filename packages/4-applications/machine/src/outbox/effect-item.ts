// How the stored item of an effect changes with its attempts.
import type { Failure, StoredOutboxItem } from '@flotilla/machine-format/internal';

/** The runner of an effect that no process may have started since its last record. */
export const NO_RUNNER = '';

/** How an attempt has ended. `trace` is the context of its span. */
export type AttemptEnd =
  | { readonly kind: 'returned'; readonly result: unknown; readonly trace: string | undefined }
  /** The same, with details. `hasWritten`: the attempt has called commands of its instance. */
  | {
      readonly kind: 'returnedWithDetails';
      readonly result: unknown;
      readonly trace: string | undefined;
      readonly resultLost: boolean;
      readonly hasWritten: boolean;
    }
  /** It has thrown after its instance refused a call. */
  | { readonly kind: 'cutOff' }
  | {
      readonly kind: 'threw';
      readonly error: Failure;
      readonly stack: string;
      readonly timedOut: boolean;
      /** Undefined if no attempt follows. */
      readonly pauseMs: number | undefined;
    }
  /** It has thrown after its tenant was full, damaged or not migrated. That uses up none of the `attempts`. */
  | { readonly kind: 'waitsForTenant'; readonly error: Failure; readonly timedOut: boolean; readonly pauseMs: number }
  /** Its member is stopping, and the grace has ended. */
  | { readonly kind: 'stopped' };

/** The number of the attempt that runs now, or next. */
export function attemptOf({ failures, interruptions = 0 }: StoredOutboxItem): number {
  return failures + interruptions + 1;
}

/** The item after an attempt whose end nobody will learn. It uses up none of the `attempts`: it may not have begun. */
export function interrupted(item: StoredOutboxItem, by: 'stop' | 'crash'): StoredOutboxItem {
  const { interruptions = 0, crashes = 0 } = item;
  return {
    ...item,
    runner: NO_RUNNER,
    interruptions: interruptions + 1,
    crashes: by === 'crash' ? crashes + 1 : crashes,
  };
}

/** The last error does not tell what earlier attempts have done. */
export function withOutcome(error: Failure, { timedOut = false, interruptions = 0 }: StoredOutboxItem): Failure {
  return timedOut || interruptions > 0 ? { ...error, outcome: 'unknown' } : error;
}
