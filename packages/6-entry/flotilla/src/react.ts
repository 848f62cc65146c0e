/**
 * Hooks for React.
 *
 * @module
 */
import {
  type LiveSnapshot,
  type LiveStore,
  type SendInput,
  type Submission,
  submission,
  type SubmissionSnapshot,
} from '@flotilla/client';
import { useInsertionEffect, useRef, useState, useSyncExternalStore } from 'react';

/** The present snapshot of a store. Create the store in a module or in `useMemo`, not at each render. */
export function useLive<T>(store: LiveStore<T>): LiveSnapshot<T> {
  return useSyncExternalStore(store.subscribe, store.getSnapshot, store.getServerSnapshot);
}

/** A `submission` that lasts as long as its component, and calls the `send` of the latest render. */
export function useSubmission<Input = void, Result = unknown>(
  send: SendInput<Input, Result>,
): SubmissionSnapshot<Result> & Pick<Submission<Input, Result>, 'submit' | 'submitForm'> {
  const latest = useRef(send);
  // This runs before all other effects, which may submit.
  useInsertionEffect(() => void (latest.current = send));
  const [{ submit, submitForm, subscribe, getSnapshot }] = useState(() =>
    submission<Input, Result>((input, options) => latest.current(input, options)),
  );
  return { ...useSyncExternalStore(subscribe, getSnapshot, getSnapshot), submit, submitForm };
}
