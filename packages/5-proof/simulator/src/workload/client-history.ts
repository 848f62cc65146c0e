import type { KeyValuePair } from '@flotilla/client';
import type { FlotillaError } from '@flotilla/errors';
import type { History, KeyValueInput, KeyValueOutput, Operation } from '@flotilla/linearizability';
import { unpadded } from './operation-mark.js';

/** A request, in the terms of the checker's key-value model. */
export type ClientInput = KeyValueInput<string>;
export type ClientOutput = KeyValueOutput<string>;

/** An operation that a client began. */
export interface ClientOperation {
  /** Unique within the run, and embedded in the written data. */
  readonly number: number;
  readonly process: string;
  readonly input: ClientInput;
  readonly callAt: number;
  /** `unmarked`: a write that cannot be identified in the log. */
  readonly kind: 'read' | 'write' | 'unmarked';
  outcome: ClientOutcome;
}

/** An operation took effect with this output, no later than `returnAt`. */
export interface Completion {
  readonly output: ClientOutput;
  readonly returnAt: number;
}

/** `definite`: the operation was not applied and never will be. `unknown`: it may have been applied. */
export type ClientOutcome =
  | { readonly kind: 'open' }
  | { readonly kind: 'definite' | 'unknown'; readonly error: FlotillaError }
  | ({ readonly kind: 'ok' } & Completion);

/** Decides what became of a write that was not acknowledged. */
export type ResolveWrite = (operation: ClientOperation) => Completion | 'not-applied' | 'indeterminate';

/** Relies on what the client reported. */
export const asReported: ResolveWrite = ({ outcome }) =>
  outcome.kind === 'definite' ? 'not-applied' : 'indeterminate';

/** The calls and results of all clients. */
export class ClientHistory {
  /** Returns the current instant. */
  readonly now: () => number;
  /** For each key, the group that last acknowledged a write of it. */
  readonly groups: Map<string, number> = new Map();
  readonly #operations: ClientOperation[] = [];
  #number = 0;

  /** Without a clock, each event gets the next integer, so events at the same virtual time stay ordered. */
  constructor(now?: () => number) {
    let instant = 0;
    this.now = now ?? (() => ++instant);
  }

  /** Returns an unused operation number. */
  nextNumber(): number {
    return ++this.#number;
  }

  get operations(): readonly ClientOperation[] {
    return this.#operations;
  }

  /** The number of operations with each outcome. */
  get counts(): Readonly<Record<ClientOutcome['kind'], number>> {
    const counts = { ok: 0, definite: 0, unknown: 0, open: 0 };
    for (const { outcome } of this.#operations) counts[outcome.kind]++;
    return counts;
  }

  /** Records a call. Call it before the request is sent. */
  begin(process: string, number: number, input: ClientInput, kind: ClientOperation['kind']): ClientOperation {
    const outcome: ClientOutcome = { kind: 'open' };
    const operation: ClientOperation = { number, process, input, callAt: this.now(), kind, outcome };
    this.#operations.push(operation);
    return operation;
  }

  succeed(operation: ClientOperation, output: ClientOutput): void {
    operation.outcome = { kind: 'ok', output, returnAt: this.now() };
  }

  fail(operation: ClientOperation, error: FlotillaError): void {
    operation.outcome = { kind: error.outcome, error };
  }

  /** Records a read that began at `callAt` and has just returned, such as one key of a range. */
  addRead(process: string, key: string, pair: KeyValuePair | undefined, callAt: number): void {
    const outcome: ClientOutcome = { kind: 'ok', output: valueOf(pair), returnAt: this.now() };
    const input = { type: 'get', key } as const;
    this.#operations.push({ number: this.nextNumber(), process, input, callAt, kind: 'read', outcome });
  }

  /** The history for the linearizability checker. Failed reads are left out. */
  toHistory(resolve: ResolveWrite = asReported): History<ClientInput, ClientOutput> {
    const history: Operation<ClientInput, ClientOutput>[] = [];
    // An indeterminate operation never returns, so its client continues as a new process.
    const renamed = new Map<string, string>();
    for (const operation of this.#operations) {
      const { input, callAt, outcome, number, kind } = operation;
      if (kind === 'read' && outcome.kind !== 'ok') continue;
      const end = outcome.kind === 'ok' ? outcome : resolve(operation);
      const process = renamed.get(operation.process) ?? operation.process;
      if (end === 'indeterminate') {
        history.push({ process, input, callAt, indeterminate: true });
        renamed.set(operation.process, `${operation.process}#${number}`);
      } else if (end !== 'not-applied') {
        history.push({ process, input, callAt, output: end.output, returnAt: end.returnAt });
      }
    }
    return history;
  }
}

/** The value of a pair in a history: without its padding, or null if the key does not exist. */
export function valueOf(pair: KeyValuePair | undefined): string | null {
  return pair === undefined ? null : unpadded(pair.text());
}
