import { equals, toHex } from '@flotilla/bytes/internal';
import { check, FlotillaError, FUNCTION, isError, isFlotillaError } from '@flotilla/errors/internal';
import { encodeValue, isThrownByCommand } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import { callIsolated } from './shared-store.js';
import { formHandler, type FormSubmitEvent } from './submit-form.js';

/** The cluster knows a key for ten minutes. A repeat that begins later than this might arrive too late (ms). */
const KEY_LIFETIME_MS = 540_000;
/** How many inputs with an unknown outcome are remembered beside the last one. */
const ABANDONED_MAX = 100;

/** The state of a submission at one moment. Each change makes a new snapshot. */
export interface SubmissionSnapshot<Result> {
  /** Whether a call is under way. */
  readonly pending: boolean;
  /** Why the last call failed. The next one clears it. */
  readonly error: Error | undefined;
  /**
   * Whether the failed input may have been applied, and a repeat will find out. After nine minutes, or after another
   * input, a repeat no longer can. It fails with SessionExpired, and the next one is a new write.
   */
  readonly mayBeApplied: boolean;
  /** `error` and `mayBeApplied` as a text to show, in English. It is empty if the last call has not failed. */
  readonly problem: string;
  /** What the last call returned, if it succeeded. */
  readonly result: Result | undefined;
}

/** A write that a person starts, and may repeat. It is also a store for components. Its functions need no `this`. */
export interface Submission<Input, Result> extends SubmissionSnapshot<Result> {
  /**
   * Sends the input, and resolves to whether that succeeded. It never rejects: a failure is in `error`. While a call is
   * under way, it does nothing, and resolves to false.
   */
  readonly submit: (input: Input) => Promise<boolean>;
  /**
   * A handler for a form's `submit` event. The input is an object with the form's named fields. After a success, it
   * removes the stored text from them. An entry that is submitted meanwhile waits. A double click counts once.
   */
  readonly submitForm: Input extends Partial<Record<keyof Input, string>>
    ? (event: FormSubmitEvent) => Promise<boolean>
    : never;
  /** Calls the listener now, and after each change. Returns the function that unsubscribes. */
  readonly subscribe: (listener: (snapshot: SubmissionSnapshot<Result>) => void) => () => void;
  readonly getSnapshot: () => SubmissionSnapshot<Result>;
}

/** Makes one command or one write of keys, to which it passes `options`. The same input must give the same call. */
export type SendInput<Input, Result> = (
  input: Input,
  options: { readonly idempotencyKey: string },
) => Result | PromiseLike<Result>;

/** An input whose outcome is not known yet. */
interface Draft {
  readonly encoded: Uint8Array;
  readonly idempotencyKey: string;
  /** By the wall clock, which goes on while a computer sleeps. */
  readonly untilMs: number;
  mayBeApplied: boolean;
}

/**
 * Applies what a person submits once, however often they try. After a failure with an unknown outcome, the same input
 * is sent with the same idempotency key. After a success or a refusal, it is a new write.
 *
 * The input must be plain data, as the arguments of a command are.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function submission<Input = void, Result = unknown>(send: SendInput<Input, Result>): Submission<Input, Result> {
  return submissionOn(basicRuntime, send);
}

/** `submission`, with the clock and the random bytes of a runtime. */
export function submissionOn<Input, Result>(
  runtime: Runtime,
  send: SendInput<Input, Result>,
): Submission<Input, Result> {
  check('send', send, FUNCTION);
  const listeners = new Set<() => void>();
  const idle = { pending: false, error: undefined, mayBeApplied: false, problem: '', result: undefined };
  let snapshot: SubmissionSnapshot<Result> = Object.freeze(idle);
  let draft: Draft | undefined;
  /** The inputs of earlier drafts that may have been applied, the newest first. */
  let abandoned: Uint8Array[] = [];

  function publish(change: Partial<SubmissionSnapshot<Result>>): void {
    snapshot = Object.freeze({ ...idle, ...change, problem: problemOf(change) });
    for (const notify of Array.from(listeners)) if (listeners.has(notify)) notify();
  }

  /**
   * An old key would skip a write that undoes a later input ("on", "off", "on"), and a new key might double a write.
   * So only the person can decide about an abandoned input.
   */
  function takeDraft(encoded: Uint8Array): Draft {
    const last = draft;
    draft = undefined;
    if (last !== undefined && equals(last.encoded, encoded) && runtime.wallClock() < last.untilMs) return last;
    if (last?.mayBeApplied === true) abandoned = [last.encoded, ...abandoned].slice(0, ABANDONED_MAX);
    const at = abandoned.findIndex((other) => equals(other, encoded));
    if (at < 0) return newDraft(runtime, encoded);
    abandoned.splice(at, 1);
    throw tooLate();
  }

  async function attempt(inputOf: () => Input): Promise<Partial<SubmissionSnapshot<Result>>> {
    const input = inputOf();
    publish({ pending: true });
    const own = takeDraft(encodeValue(input, 'input'));
    try {
      return { result: await send(input, { idempotencyKey: own.idempotencyKey }) };
    } catch (thrown) {
      // What a command has thrown is its outcome. The failure of a repeat says nothing about the first call.
      if (isThrownByCommand(thrown) || !isError(thrown)) throw thrown;
      // The same input has given another call, as after a change of a component's props. No repeat can succeed.
      if (
        own.mayBeApplied &&
        isFlotillaError(thrown, 'InvalidArgument') &&
        thrown.details.argument === 'idempotencyKey'
      )
        throw tooLate();
      own.mayBeApplied ||= isFlotillaError(thrown) && thrown.outcome === 'unknown';
      if (own.mayBeApplied || !isFlotillaError(thrown)) draft = own;
      return { error: thrown, mayBeApplied: own.mayBeApplied };
    }
  }

  async function submit(inputOf: () => Input): Promise<boolean> {
    if (snapshot.pending) return false;
    const outcome = await attempt(inputOf).catch((thrown: unknown) => ({ error: errorOf(thrown) }));
    publish(outcome);
    return outcome.error === undefined;
  }

  const submitForm = formHandler(runtime, (inputOf) => submit(inputOf as () => Input));

  return {
    submit: (input) => submit(() => input),
    submitForm: submitForm as Submission<Input, Result>['submitForm'],
    subscribe(listener) {
      listener(snapshot);
      const notify = (): void => callIsolated(listener, snapshot);
      listeners.add(notify);
      return () => void listeners.delete(notify);
    },
    getSnapshot: () => snapshot,
    get pending() {
      return snapshot.pending;
    },
    get error() {
      return snapshot.error;
    },
    get mayBeApplied() {
      return snapshot.mayBeApplied;
    },
    get problem() {
      return snapshot.problem;
    },
    get result() {
      return snapshot.result;
    },
  };
}

function newDraft(runtime: Runtime, encoded: Uint8Array): Draft {
  const idempotencyKey = toHex(runtime.randomBytes(16));
  return { encoded, idempotencyKey, untilMs: runtime.wallClock() + KEY_LIFETIME_MS, mayBeApplied: false };
}

function problemOf({ error, mayBeApplied }: Partial<SubmissionSnapshot<unknown>>): string {
  const advice = mayBeApplied === true ? 'No answer came. Try again: it counts only once. ' : '';
  return advice + (error?.message ?? '');
}

/** A command may throw any value. */
function errorOf(thrown: unknown): Error {
  return isError(thrown)
    ? thrown
    : new Error(typeof thrown === 'string' ? thrown : 'the call failed', { cause: thrown });
}

function tooLate(): FlotillaError {
  return new FlotillaError('SessionExpired', {
    message:
      'an earlier attempt may have been applied, and it is too late to find out. ' +
      'Look whether it is there. If you submit it once more, it counts as new',
    details: { session: '' },
    outcome: 'unknown',
  });
}
