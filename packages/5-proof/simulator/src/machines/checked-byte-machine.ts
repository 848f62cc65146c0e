import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { applyAtOnce, isOnDisk, pinChecked } from '@flotilla/cluster/internal';
import { badArgument, invalidArgument } from '@flotilla/errors/internal';
import { InvariantViolation } from '../invariants/invariant.js';
import { watchingOutsideReads } from './outside-reads.js';
import { brokenInvariant, type Invariants } from './user-invariants.js';
import { messageOf, valueText } from './value-text.js';

/** Options for `CheckedByteMachine`. */
export interface ByteChecks<Machine extends StateMachine> {
  readonly create: () => Machine;
  readonly invariants: Invariants<[machine: Machine]>;
  /** Gets each violation before it is thrown. A node that catches it would only say that its group has stopped. */
  readonly report: (violation: InvariantViolation) => void;
}

/** A user's machine over bytes that must not throw, read a clock or random numbers, or break an invariant. */
export class CheckedByteMachine<Machine extends StateMachine> implements StateMachine {
  readonly inner: Machine;
  readonly #checks: ByteChecks<Machine>;

  constructor(checks: ByteChecks<Machine>) {
    this.#checks = checks;
    this.inner = this.#run('the function that creates the machine', checks.create);
    const given = this.inner as Partial<StateMachine> | undefined;
    if (!(['apply', 'snapshot', 'restore'] as const).every((method) => typeof given?.[method] === 'function'))
      throw badArgument('machine', 'return an object with the methods apply, snapshot and restore', given);
    if (isOnDisk(this.inner)) {
      const reason = 'machine keeps its state on disk, and real files cannot be simulated';
      throw invalidArgument('machine', `${reason}. Test it with replicate in temporary folders`);
    }
    this.#checkInvariants('in a new machine');
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    const what = `the command ${commands.map(({ data }) => valueText(data)).join(' or ')}`;
    const results = this.#run(what, () => applyAtOnce(this.inner, commands));
    this.#checkInvariants(`after ${what}`);
    return results;
  }

  snapshot(): PinnedSnapshot {
    return this.#run('snapshot()', () => pinChecked(this.inner, (error) => this.#threw('snapshot()', error)));
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.inner.restore(chunks);
  }

  #run<T>(what: string, code: () => T): T {
    let source: string | undefined;
    let result: T;
    try {
      result = watchingOutsideReads(code, (read) => (source ??= read));
    } catch (error) {
      return this.#threw(what, error);
    }
    if (source === undefined) return result;
    const advice = 'Let the caller put the value into the command.';
    return this.#fail('determinism', `${what} reads ${source}, which differs between replicas. ${advice}`);
  }

  #threw(what: string, error: unknown): never {
    if (error instanceof InvariantViolation) throw error;
    return this.#fail('crash', `${what} throws, which stops its group: ${messageOf(error)}`);
  }

  #checkInvariants(when: string): void {
    const broken = brokenInvariant(this.#checks.invariants, this.inner);
    if (broken !== undefined) this.#fail('invariant', `${broken} ${when}.`);
  }

  #fail(rule: string, message: string): never {
    const violation = new InvariantViolation(rule, message);
    this.#checks.report(violation);
    throw violation;
  }
}
