import type { History } from '../history/operation.js';
import { HistoryRecorder, type OpenCall } from '../history/recorder.js';

/** A line of a file is invalid or contradicts earlier lines. */
export class MalformedFile extends Error {
  override readonly name = 'MalformedFile';
  /** Line number, ≥ 1; 0 for the file as a whole. */
  readonly line: number;

  constructor(line: number, reason: string) {
    super(line === 0 ? reason : `line ${line}: ${reason}`);
    this.line = line;
  }
}

interface CalledLine<Input> {
  readonly call: OpenCall;
  readonly input: Input;
}

/** Records a file of calls and returns with one event per line. */
export class LineRecorder<Input, Output> {
  readonly #recorder = new HistoryRecorder<Input, Output>();
  readonly #open = new Map<number, CalledLine<Input>>();

  /** @throws {MalformedFile} if the process has an open call */
  invoke(line: number, process: number, input: Input): void {
    if (this.#open.has(process))
      throw new MalformedFile(line, `process ${process} makes a call while another one is open`);
    this.#open.set(process, { call: this.#recorder.invoke(process, input), input });
  }

  /** The open call of a process. @throws {MalformedFile} */
  called(line: number, process: number): Input {
    const open = this.#open.get(process);
    if (open === undefined) throw new MalformedFile(line, `process ${process} ends a call, but has no open one`);
    return open.input;
  }

  /** Ends the open call of a process. */
  end(process: number, outcome: { readonly output: Output } | 'fail' | 'info'): void {
    const open = this.#open.get(process);
    if (open === undefined) return;
    this.#open.delete(process);
    if (outcome === 'fail') this.#recorder.fail(open.call);
    else if (outcome === 'info') this.#recorder.info(open.call);
    else this.#recorder.ok(open.call, outcome.output);
  }

  /** @throws {MalformedFile} if there was no call */
  history(): History<Input, Output> {
    if (this.#recorder.count === 0) throw new MalformedFile(0, 'the file has no calls');
    return this.#recorder.history();
  }
}
