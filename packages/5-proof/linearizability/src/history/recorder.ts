import { type History, MalformedHistory, type Operation } from './operation.js';

/** A call without an end. */
export interface OpenCall {
  readonly process: string | number;
}

/** Options for `HistoryRecorder`. */
export interface RecorderOptions {
  /**
   * A monotonic clock in any unit. Without one, each event is one instant after the previous one, in the order of
   * recording.
   */
  readonly now?: () => number;
}

interface Recorded<Input, Output> extends OpenCall {
  readonly position: number;
  readonly key: string | undefined;
  readonly input: Input;
  readonly callAt: number;
  outcome: { readonly output: Output; readonly returnAt: number } | 'open' | 'unknown' | 'never';
}

/**
 * Records a history while it happens. Call `invoke` before sending a request, and one of `ok`, `fail` and `info` after
 * its answer. An interval that is too wide hides violations, and one that is too narrow creates false ones.
 */
export class HistoryRecorder<Input, Output> {
  readonly #now: () => number;
  readonly #calls: Recorded<Input, Output>[] = [];
  readonly #open = new Map<string | number, Recorded<Input, Output>>();

  constructor({ now }: RecorderOptions = {}) {
    let instant = 0;
    this.#now = now ?? (() => instant++);
  }

  /** Number of calls so far, including failed ones. */
  get count(): number {
    return this.#calls.length;
  }

  /**
   * Starts a call. `key` names the object if there are several.
   *
   * @throws {MalformedHistory} if the process has an open call: a process is sequential, so concurrent calls need
   * different processes
   */
  invoke(process: string | number, input: Input, key?: string): OpenCall {
    if (this.#open.has(process))
      throw new MalformedHistory(`process ${process} makes a call while another one is open`);
    const position = this.#calls.length;
    const call: Recorded<Input, Output> = { process, position, key, input, callAt: this.#now(), outcome: 'open' };
    this.#calls.push(call);
    this.#open.set(process, call);
    return call;
  }

  /** The call was answered. @throws {MalformedHistory} if it is not open */
  ok(call: OpenCall, output: Output): void {
    this.#close(call).outcome = { output, returnAt: this.#now() };
  }

  /** The call definitely has no effect, now or later. @throws {MalformedHistory} if it is not open */
  fail(call: OpenCall): void {
    this.#close(call).outcome = 'never';
  }

  /**
   * The outcome is unknown: a timeout, a lost connection, or any error that is not definite.
   *
   * @throws {MalformedHistory} if the call is not open
   */
  info(call: OpenCall): void {
    this.#close(call).outcome = 'unknown';
  }

  /** The history so far, in the order of calls. Calls that are still open are indeterminate. */
  history(): History<Input, Output> {
    const operations: Operation<Input, Output>[] = [];
    for (const { process, key, input, callAt, outcome } of this.#calls) {
      if (outcome === 'never') continue;
      const call = { process, ...(key === undefined ? {} : { key }), input, callAt };
      operations.push(typeof outcome === 'string' ? { ...call, indeterminate: true } : { ...call, ...outcome });
    }
    return operations;
  }

  #close(call: OpenCall): Recorded<Input, Output> {
    const open = this.#open.get(call.process);
    if (open !== call) throw new MalformedHistory(`process ${call.process} ends a call, but has no open one`);
    this.#open.delete(call.process);
    return open;
  }
}
