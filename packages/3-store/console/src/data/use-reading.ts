import { useEffect, useState } from 'preact/hooks';

/** The outcome of a read. All fields are missing while it runs. */
export interface Reading<Answer> {
  readonly answer?: Answer;
  readonly error?: Error;
  /** When the answer came, in ms since 1970. */
  readonly atMs?: number;
}

/** Reads again whenever one of `inputs` changes. It never returns the answer to earlier inputs. */
export function useReading<Answer>(
  read: (signal: AbortSignal) => Promise<Answer>,
  inputs: readonly unknown[],
): Reading<Answer> {
  const [last, setLast] = useState<{ readonly inputs: readonly unknown[]; readonly reading: Reading<Answer> }>();
  useEffect(() => {
    const outdated = new AbortController();
    const finish = (reading: Reading<Answer>): void => {
      if (!outdated.signal.aborted) setLast({ inputs, reading });
    };
    read(outdated.signal).then(
      (answer) => finish({ answer, atMs: Date.now() }),
      (error: Error) => finish({ error }),
    );
    return () => outdated.abort();
  }, [...inputs]);
  return last?.inputs.every((input, at) => input === inputs[at]) === true ? last.reading : {};
}
