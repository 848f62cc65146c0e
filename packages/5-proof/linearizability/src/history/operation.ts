/** An operation with an answer. It took effect at one instant in the closed interval from `callAt` to `returnAt`. */
export interface CompletedOperation<Input, Output> {
  /** The caller, such as a client or a thread. Pictures have a lane for each. */
  readonly process: string | number;
  /** The object of the operation, if the history covers several independent ones. */
  readonly key?: string;
  readonly input: Input;
  /** Anything except undefined, which means an unknown answer. Use null if there is no answer to report. */
  readonly output: Output;
  /** Times of one clock in any unit. Positions in a log work too. */
  readonly callAt: number;
  /** At or after `callAt`. */
  readonly returnAt: number;
}

/**
 * An operation with an unknown outcome. It may have taken effect at any time after `callAt`, even long after its caller
 * stopped waiting, or never.
 */
export interface IndeterminateOperation<Input> {
  readonly process: string | number;
  readonly key?: string;
  readonly input: Input;
  readonly callAt: number;
  readonly indeterminate: true;
}

/** One call of a client. Operations that definitely had no effect are not part of a history. */
export type Operation<Input, Output> = CompletedOperation<Input, Output> | IndeterminateOperation<Input>;

/** The observations of a concurrent object, in any order. */
export type History<Input, Output> = readonly Operation<Input, Output>[];

/** Whether the operation's outcome is unknown. */
export function isIndeterminate<Input, Output>(
  operation: Operation<Input, Output>,
): operation is IndeterminateOperation<Input> {
  return 'indeterminate' in operation;
}

/**
 * A history contradicts itself: a call ends before it starts, a process has two open calls, or a process is unknown.
 */
export class MalformedHistory extends Error {
  override readonly name = 'MalformedHistory';
}

/**
 * Checks the requirements for every verdict: times are finite, no operation returns before its call, and no output is
 * undefined.
 *
 * @throws {MalformedHistory} with the position of the operation
 */
export function checkTimes<Input, Output>(history: History<Input, Output>): void {
  for (const [position, operation] of history.entries()) {
    const where = `operation ${position} of process ${operation.process}`;
    if (!Number.isFinite(operation.callAt))
      throw new MalformedHistory(`${where}: callAt must be finite, got ${operation.callAt}`);
    if (isIndeterminate(operation)) continue;
    if (!Number.isFinite(operation.returnAt))
      throw new MalformedHistory(`${where}: returnAt must be finite, got ${operation.returnAt}`);
    if (operation.returnAt < operation.callAt) {
      throw new MalformedHistory(`${where}: returned at ${operation.returnAt}, before its call at ${operation.callAt}`);
    }
    if (operation.output === undefined) {
      throw new MalformedHistory(`${where}: the output is undefined; use null, or mark the operation as indeterminate`);
    }
  }
}
