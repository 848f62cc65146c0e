import { useEffect, useState } from 'preact/hooks';
import { useOldAge } from '../view/dated.js';
import { ApiError, type ApiReader, type Query } from './api-reader.js';

/** These reads ask all members, so they are rare (ms). */
const EVERY_MS = 5_000;
const OVERDUE_MS = 3 * EVERY_MS;

/** The last answer of a route that is read again and again. */
export interface Polled<Answer> {
  /** Undefined until the first answer, and if the page may not read the route. */
  readonly answer: Answer | undefined;
  /** Its age if it is old. */
  readonly ageMs: number | undefined;
}

interface Last<Answer> {
  readonly answer?: Answer;
  readonly heardAtMs?: number;
  readonly hasFailed: boolean;
}

/** Starts again when `api` or the request changes. */
export function usePolling<Answer>(api: ApiReader, route: string, query: Query = {}): Polled<Answer> {
  const [last, setLast] = useState<Last<Answer>>({ hasFailed: false });
  useEffect(() => {
    const outdated = new AbortController();
    let timer = 0;
    const read = async (): Promise<void> => {
      try {
        const answer = await api.get<Answer>(route, query, outdated.signal);
        if (outdated.signal.aborted) return;
        setLast({ answer, heardAtMs: Date.now(), hasFailed: false });
      } catch (error) {
        if (outdated.signal.aborted) return;
        setLast((before) => ({ ...before, hasFailed: true }));
        // A refusal would be repeated, and each one is a line in the server's log.
        if (error instanceof ApiError && error.status < 429) return;
      }
      timer = window.setTimeout(() => void read(), EVERY_MS);
    };
    void read();
    return () => {
      outdated.abort();
      clearTimeout(timer);
      setLast({ hasFailed: false });
    };
  }, [api, route, JSON.stringify(query)]);
  const { answer, heardAtMs, hasFailed } = last;
  return { answer, ageMs: useOldAge({ heardAtMs, hasFailed }, OVERDUE_MS) };
}
