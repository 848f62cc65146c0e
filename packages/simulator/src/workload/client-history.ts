import type { FlotillaError } from '@flotilla/errors';
import type { History, KeyValueInput, KeyValueOutput, Operation } from '@flotilla/linearizability';
import { violated } from '../invariants/invariant.js';
import type { AppliedCommands, AppliedOperation } from './applied-commands.js';

/** What clients ask, in the words of the checker's model. */
export type ClientInput = KeyValueInput<string>;
/** What they are answered. */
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

/** `definite`: the operation was not applied and never will be. `unknown`: it may have been applied. */
export type ClientOutcome =
  | { readonly kind: 'open' | 'definite' | 'unknown' }
  | { readonly kind: 'ok'; readonly output: ClientOutput; readonly returnAt: number };

/** How many operations had which outcome. */
export interface OutcomeCounts {
  readonly ok: number;
  readonly definite: number;
  readonly unknown: number;
}

/**
 * The calls and results of all clients. Each event has a unique instant, so events at the same virtual time stay
 * ordered.
 */
export class ClientHistory {
  readonly #operations: ClientOperation[] = [];
  #instant = 0;
  #number = 0;

  /** Returns a new instant, later than all previous ones. */
  now(): number {
    return ++this.#instant;
  }

  /** A number that no operation has. */
  nextNumber(): number {
    return ++this.#number;
  }

  get operations(): readonly ClientOperation[] {
    return this.#operations;
  }

  /** A client calls. Before the request leaves. */
  begin(process: string, number: number, input: ClientInput, kind: ClientOperation['kind']): ClientOperation {
    const outcome: ClientOutcome = { kind: 'open' };
    const operation: ClientOperation = { number, process, input, callAt: this.now(), kind, outcome };
    this.#operations.push(operation);
    return operation;
  }

  /** Its answer came. */
  answered(operation: ClientOperation, output: ClientOutput): void {
    operation.outcome = { kind: 'ok', output, returnAt: this.now() };
  }

  /** A read that came along with another operation, which began at `callAt`. */
  sawAside(process: string, input: ClientInput, output: ClientOutput, callAt: number): void {
    const outcome: ClientOutcome = { kind: 'ok', output, returnAt: this.now() };
    this.#operations.push({ number: this.nextNumber(), process, input, callAt, kind: 'read', outcome });
  }

  /** It failed. */
  failed(operation: ClientOperation, { outcome }: FlotillaError): void {
    operation.outcome = { kind: outcome };
  }

  get counts(): OutcomeCounts {
    const counts = { ok: 0, definite: 0, unknown: 0, open: 0 };
    for (const { outcome } of this.#operations) counts[outcome.kind]++;
    return counts;
  }

  /**
   * The history for the checker. Once the cluster is at rest, the logs resolve unknown outcomes: such a write either
   * took effect before it was first seen applied, or never will. Only unmarked writes stay indeterminate.
   *
   * @throws {InvariantViolation} if a write with a definite failure was applied
   */
  settled(applied: AppliedCommands): History<ClientInput, ClientOutput> {
    const history: Operation<ClientInput, ClientOutput>[] = [];
    for (const operation of this.#operations) {
      const { process, input, callAt, outcome, number, kind } = operation;
      if (outcome.kind === 'ok') {
        history.push({ process, input, callAt, output: outcome.output, returnAt: outcome.returnAt });
        continue;
      }
      if (kind === 'read') continue;
      if (kind === 'unmarked') {
        if (outcome.kind !== 'definite') history.push({ process, input, callAt, indeterminate: true });
        continue;
      }
      const done = applied.find(number);
      if (done === undefined) continue;
      if (outcome.kind === 'definite') {
        violated(
          'definite-failure',
          `operation ${number} of ${process} was said to have failed for certain, and is command ${done.index} of group ${done.group}`,
        );
      }
      history.push({ process, input, callAt, output: outputOf(input, done), returnAt: done.at });
    }
    return history;
  }
}

/** What a client would have been answered. */
function outputOf(input: ClientInput, { answer }: AppliedOperation): ClientOutput {
  if (input.type === 'cas') return answer.kind === 'txn' && answer.succeeded;
  if (input.type !== 'delete') return null;
  const [first] = answer.kind === 'txn' ? answer.answers : [answer];
  return first?.kind === 'deleteRange' && first.deleted > 0;
}
