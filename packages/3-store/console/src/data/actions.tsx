import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Failure } from './failure.js';
import { ApiError } from './api-reader.js';

/** Runs one of the operator's actions. @param work Resolves to what it has done */
export type Act = (doing: string, work: () => Promise<string>) => void;

type Step =
  | { readonly state: 'running' | 'done'; readonly text: string }
  | { readonly state: 'failed'; readonly doing: string; readonly error: Error };

export interface Actions {
  readonly act: Act;
  /** The last action, until it is dismissed. */
  readonly step: Step | undefined;
  /** How many actions have ended. */
  readonly count: number;
  readonly dismiss: () => void;
}

/** Belongs to the whole page, so that an outcome is also shown after a change of the tab. */
export function useActions(): Actions {
  const [step, setStep] = useState<Step>();
  const [count, setCount] = useState(0);
  const act: Act = (doing, work) => {
    setStep({ state: 'running', text: `${doing}…` });
    void work()
      .then(
        (text) => setStep({ state: 'done', text }),
        (error: Error) => setStep({ state: 'failed', doing, error }),
      )
      .then(() => setCount((before) => before + 1));
  };
  return { act, step, count, dismiss: () => setStep(undefined) };
}

export function ActionOutcome({ actions: { step, dismiss } }: { readonly actions: Actions }): VNode | null {
  if (step === undefined) return null;
  return (
    <section class="card outcome" aria-label="Outcome">
      {step.state === 'failed' ? (
        <div>
          <p>
            {step.doing}{' '}
            {step.error instanceof ApiError && step.error.isDefinite ? 'has failed.' : 'may or may not have worked.'}
          </p>
          <Failure error={step.error} />
        </div>
      ) : (
        <p role="status">{step.text}</p>
      )}
      {step.state === 'running' ? null : (
        <button type="button" onClick={dismiss}>
          Dismiss
        </button>
      )}
    </section>
  );
}
