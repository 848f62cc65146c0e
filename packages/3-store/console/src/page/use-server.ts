import { useEffect, useState } from 'preact/hooks';
import { type ConsoleData, type ConsoleStatus, readConsoleData, type Sample } from './console-data.js';

/** How often the server is asked (ms). */
const EVERY_MS = 1_000;
const TIMEOUT_MS = 10_000;
/** After this long without an answer, the last one counts as old (ms). */
export const OVERDUE_MS = 4_000;
/** Latencies cover this many answers of the server. */
export const LATENCY_ANSWERS = 30;

interface Heard {
  /** The last answer. It is kept after a failure. */
  readonly data?: ConsoleData;
  readonly failure?: string;
  /** When the last answer came, in ms since 1970. */
  readonly heardAtMs?: number;
  /** When it was asked for, on the clock of the time line. */
  readonly timeMs: number;
  /** The metrics of the last answers, oldest first. */
  readonly history: readonly (readonly Sample[])[];
}

/** Asks the server that sent this page, again and again. @param take Gets each status before it is shown */
export function useServer(take: (status: ConsoleStatus, timeMs: number) => void): Heard {
  const [heard, setHeard] = useState<Heard>({ timeMs: 0, history: [] });
  useEffect(() => {
    const gone = new AbortController();
    let timer = 0;
    const ask = async (): Promise<void> => {
      const timeMs = performance.now();
      try {
        const data = await readConsoleData(AbortSignal.any([gone.signal, AbortSignal.timeout(TIMEOUT_MS)]));
        if (data.status !== undefined) take(data.status, timeMs);
        setHeard(({ history }) => ({
          data,
          heardAtMs: Date.now(),
          timeMs,
          history: [...history, data.metrics].slice(-LATENCY_ANSWERS),
        }));
      } catch (error) {
        if (!gone.signal.aborted) setHeard((before) => ({ ...before, failure: String(error) }));
      }
      if (!gone.signal.aborted) timer = window.setTimeout(() => void ask(), EVERY_MS);
    };
    void ask();
    return () => {
      gone.abort();
      clearTimeout(timer);
    };
  }, []);
  return heard;
}
