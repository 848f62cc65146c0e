import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Logger } from '../log/logger.js';

/** Options for `retryStartup`. */
export interface RetryOptions {
  readonly runtime: Runtime;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Ends the wait with its reason. */
  readonly signal: AbortSignal | undefined;
  /** How long to retry each kind of failure, in ms. */
  readonly waitMs: Readonly<Record<TransientFailure['waitsFor'], number>>;
  /** Called with the current failure, or undefined when there is none. */
  readonly waitingFor: (reason: string | undefined) => void;
}

/** An application is down from the end of its predecessor until the next attempt, so that pause is short. */
const RETRY_MS = { predecessor: 250, computer: 1_000 } as const;
const FIRST_REPORT_AFTER_MS = 10_000;
const REPORT_AFTER_MAX_MS = 3_600_000;

/**
 * Retries a startup step while it fails for a temporary reason. Logs the reason at once, and then at growing intervals.
 *
 * @throws the error of `attempt` if it is permanent or lasts too long
 */
export async function retryStartup<T>(attempt: () => Promise<T>, options: RetryOptions): Promise<T> {
  const { runtime, logger, signal, waitingFor } = options;
  const begunAt = runtime.now();
  const waitedSeconds = (): number => Math.round((runtime.now() - begunAt) / 1_000);
  let current = { kind: '', since: 0, reportAt: 0, reportAfter: 0 };
  for (;;) {
    try {
      const result = await attempt();
      if (current.kind !== '') logger.info('start.continues', { waitedSeconds: waitedSeconds() });
      waitingFor(undefined);
      return result;
    } catch (error) {
      signal?.throwIfAborted();
      const transient = transientFailure(error);
      if (transient === undefined) throw error;
      const now = runtime.now();
      if (transient.kind !== current.kind) {
        current = { kind: transient.kind, since: now, reportAt: now, reportAfter: FIRST_REPORT_AFTER_MS };
      }
      if (now - current.since >= options.waitMs[transient.waitsFor]) throw error;
      const reason = (error as Error).message;
      waitingFor(reason);
      if (now >= current.reportAt) {
        logger.warn('start.waiting', { for: reason, waitedSeconds: waitedSeconds() });
        current.reportAt = now + current.reportAfter;
        current.reportAfter = Math.min(2 * current.reportAfter, REPORT_AFTER_MAX_MS);
      }
      await delay(runtime, RETRY_MS[transient.waitsFor], signal);
    }
  }
}

/** A startup failure that may go away without a change of the settings. */
export interface TransientFailure {
  /** Identifies the failure, independently of its message. */
  readonly kind: string;
  /**
   * The `predecessor` holds the folder or a port, and may be about to end. The `computer` lacks a disk or a network.
   */
  readonly waitsFor: 'predecessor' | 'computer';
}

/** Errors during boot: the network or DNS is not up yet, or the clock is not set. */
const NETWORK_NOT_READY: ReadonlySet<string> = new Set([
  'EADDRNOTAVAIL',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'CERT_NOT_YET_VALID',
]);

/**
 * Errors of a data folder whose disk is not mounted, read-only, unreachable or full. Refused permissions belong
 * here: administrators protect an empty mount point by making it unwritable.
 */
const DISK_NOT_READY: ReadonlySet<string> = new Set([
  'ENOENT',
  'EROFS',
  'EACCES',
  'EPERM',
  'ENODEV',
  'ENXIO',
  'ENOTCONN',
  'ESTALE',
  'ETIMEDOUT',
  'EHOSTDOWN',
  'EBUSY',
  'EMFILE',
  'ENFILE',
  'ENOSPC',
  'EDQUOT',
]);

/** Recognises transient failures. Undefined for an error that needs an operator. */
export function transientFailure(error: unknown): TransientFailure | undefined {
  if (!isFlotillaError(error)) return undefined;
  if (error.code === 'StorageLocked' || error.code === 'AddressInUse')
    return { kind: error.code, waitsFor: 'predecessor' };
  const isDiskError = error.code === 'StorageFailed' || error.code === 'StorageFull';
  const code = systemCodeOf(error.cause);
  if (code === undefined || !(isDiskError ? DISK_NOT_READY : NETWORK_NOT_READY).has(code)) return undefined;
  return { kind: `${error.code} ${code}`, waitsFor: 'computer' };
}

/** The code that the system gave, such as EADDRNOTAVAIL, of an error or of what caused it. */
function systemCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if (isFlotillaError(error)) return systemCodeOf(error.cause);
  return 'code' in error && typeof error.code === 'string' ? error.code : systemCodeOf(error.cause);
}
