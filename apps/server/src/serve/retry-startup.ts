import { isFlotillaError } from '@flotilla/errors';
import type { Logger } from '@flotilla/node/internal';
import { delay, type Runtime } from '@flotilla/runtime';

/** What waiting needs. */
export interface WhenPossibleOptions {
  readonly runtime: Runtime;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Ends the wait with its reason. */
  readonly signal: AbortSignal;
  /** Called with the current obstacle, or undefined when there is none. */
  readonly waitingFor: (reason: string | undefined) => void;
}

const RETRY_MS = 1_000;
const FIRST_REPORT_AFTER_MS = 10_000;
const REPORT_AFTER_MAX_MS = 3_600_000;

/**
 * Retries a startup step while it fails for a temporary reason. Logs the reason at once, and then at growing intervals.
 *
 * @throws the error of `attempt` if it is permanent or lasts too long
 */
export async function whenPossible<T>(attempt: () => Promise<T>, options: WhenPossibleOptions): Promise<T> {
  const { runtime, logger, signal, waitingFor } = options;
  const begunAt = runtime.now();
  const waitedSeconds = (): number => Math.round((runtime.now() - begunAt) / 1_000);
  let obstacle = { kind: '', since: 0, reportAt: 0, reportAfter: 0 };
  for (;;) {
    try {
      const result = await attempt();
      if (obstacle.kind !== '') logger.info('start.continues', { waitedSeconds: waitedSeconds() });
      waitingFor(undefined);
      return result;
    } catch (error) {
      signal.throwIfAborted();
      const passing = passingObstacle(error);
      if (passing === undefined) throw error;
      const now = runtime.now();
      if (passing.kind !== obstacle.kind) {
        obstacle = { kind: passing.kind, since: now, reportAt: now, reportAfter: FIRST_REPORT_AFTER_MS };
      }
      if (now - obstacle.since >= passing.patienceMs) throw error;
      const reason = (error as Error).message;
      waitingFor(reason);
      if (now >= obstacle.reportAt) {
        logger.warn('start.waiting', { for: reason, waitedSeconds: waitedSeconds() });
        obstacle.reportAt = now + obstacle.reportAfter;
        obstacle.reportAfter = Math.min(2 * obstacle.reportAfter, REPORT_AFTER_MAX_MS);
      }
    }
    await delay(runtime, RETRY_MS, signal);
  }
}

/** Something that keeps a server from starting now, and may go away without anybody changing its settings. */
export interface PassingObstacle {
  /** The same for the same obstacle, whatever its message says. */
  readonly kind: string;
  /** How long to wait for it (ms). */
  readonly patienceMs: number;
}

/** The address comes with its network, the name with its server, the certificate's time with a clock that was set. */
const NOT_THERE_YET: ReadonlySet<string> = new Set([
  'EADDRNOTAVAIL',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'CERT_NOT_YET_VALID',
]);

/**
 * What a data folder answers while its disk is not mounted, read-only, unreachable or full. Refused permissions belong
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

/** The owner of a locked folder may be the server's predecessor, which is about to end (ms). */
const LOCKED_PATIENCE_MS = 5_000;

/** Recognises temporary obstacles. Undefined for an error that needs an operator. */
export function passingObstacle(error: unknown): PassingObstacle | undefined {
  if (!isFlotillaError(error)) return undefined;
  if (error.code === 'StorageLocked') return { kind: error.code, patienceMs: LOCKED_PATIENCE_MS };
  const isOfDisk = error.code === 'StorageFailed' || error.code === 'StorageFull';
  const code = systemCodeOf(error.cause);
  if (code === undefined || !(isOfDisk ? DISK_NOT_READY : NOT_THERE_YET).has(code)) return undefined;
  return { kind: `${error.code} ${code}`, patienceMs: Infinity };
}

/** The code that the system gave, such as EADDRNOTAVAIL, of an error or of what caused it. */
function systemCodeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if (isFlotillaError(error)) return systemCodeOf(error.cause);
  return 'code' in error && typeof error.code === 'string' ? error.code : systemCodeOf(error.cause);
}
