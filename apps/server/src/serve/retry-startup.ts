import type { Logger } from '@flotilla/node/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { passingObstacle } from './passing-obstacle.js';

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
