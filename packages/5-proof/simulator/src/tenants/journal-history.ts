import type { Model, Operation } from '@flotilla/linearizability';
import { violated } from '../invariants/invariant.js';
import { checkLinearizable } from '../workload/linearizable.js';

/** One call of a client on a tenant. `append` has the id of its entry. */
export interface JournalCall {
  readonly id: number;
  readonly key: string;
  readonly kind: 'append' | 'read' | 'stale read' | 'remove';
  readonly callAt: number;
}

/** The state of a tenant is the id of its last entry, or 0. An append and a read return the state that they found. */
interface Input extends Pick<JournalCall, 'id' | 'kind'> {
  /** For a removal: an append that nobody has seen may have created the tenant. */
  readonly mayFindUnseen?: boolean;
}
type Output = number | boolean;

const LAST_ENTRY: Model<number, Input, Output> = {
  name: 'the last entry of a tenant',
  init: 0,
  step(last, { kind, id, mayFindUnseen }, output) {
    if (kind !== 'remove') return output !== last ? undefined : kind === 'append' ? id : last;
    return output === undefined || output === (last !== 0) || (output === true && mayFindUnseen) ? 0 : undefined;
  },
  readOnly: ({ kind }) => kind === 'read',
  describe: ({ kind, id }, output) => `${kind === 'append' ? `append ${id}` : kind} found ${output ?? '?'}`,
};
const BUDGET = { steps: 5_000_000 };

/**
 * What the clients of tenants have seen. Each answer lists all entries of its tenant, so it tells where an append with
 * an unknown outcome has taken effect, and the checker need not search for that.
 */
export class JournalHistory {
  readonly #calls = new Map<number, JournalCall>();
  readonly #answers = new Map<JournalCall, { readonly output: Output; readonly returnAt: number }>();
  readonly #failed = new Set<number>();
  /** For each entry that an answer has listed: the one before it, and when it was first listed. */
  readonly #seen = new Map<number, { readonly output: number; readonly returnAt: number }>();
  #instant = 0;

  get count(): number {
    return this.#calls.size;
  }

  begin(key: string, kind: JournalCall['kind']): JournalCall {
    const call = { id: this.count + 1, key, kind, callAt: ++this.#instant };
    this.#calls.set(call.id, call);
    return call;
  }

  /** An append or a read has returned these entries. @throws {InvariantViolation} */
  listed(call: JournalCall, ids: readonly number[]): void {
    const returnAt = ++this.#instant;
    if (call.kind === 'append' && ids.at(-1) !== call.id)
      violated('exactly-once', `append ${call.id} to ${call.key} has returned the result of ${ids.at(-1)}`);
    for (const [at, id] of ids.entries()) {
      const [append, before] = [this.#calls.get(id), ids[at - 1] ?? 0];
      if (append?.kind !== 'append' || append.key !== call.key || this.#failed.has(id))
        violated('exactly-once', `${call.key} has the entry ${id}, whose command has failed, or was not for it`);
      const known = this.#seen.get(id);
      if (known === undefined) this.#seen.set(id, { output: before, returnAt });
      else if (known.output !== before)
        violated('exactly-once', `entry ${id} of ${call.key} follows ${before}, and was seen after ${known.output}`);
    }
    if (call.kind === 'read') this.#answers.set(call, { output: ids.at(-1) ?? 0, returnAt });
  }

  removed(call: JournalCall, existed: boolean): void {
    this.#answers.set(call, { output: existed, returnAt: ++this.#instant });
  }

  /** The call has definitely had no effect. @throws {InvariantViolation} */
  failed({ id, key }: JournalCall): void {
    if (this.#seen.has(id)) violated('exactly-once', `append ${id} has failed definitely, and ${key} has its entry`);
    this.#failed.add(id);
  }

  /** Returns how many tenants the checker could not decide. @throws {InvariantViolation} */
  check(): number {
    const calls = [...this.#calls.values()].filter(({ id }) => !this.#failed.has(id));
    const unseen = calls.filter(({ kind, id }) => kind === 'append' && !this.#seen.has(id));
    const history = calls.flatMap((call): Operation<Input, Output>[] => {
      const { id, key, kind, callAt } = call;
      const end = kind === 'append' ? this.#seen.get(id) : this.#answers.get(call);
      const operation = { process: id, key, callAt, input: { id, kind } };
      if (end === undefined) return kind === 'remove' ? [{ ...operation, indeterminate: true }] : [];
      const mayFindUnseen = kind === 'remove' && unseen.some((each) => each.key === key && each.callAt < end.returnAt);
      return [{ ...operation, ...end, input: { id, kind, mayFindUnseen } }];
    });
    const { violation, undecided } = checkLinearizable(LAST_ENTRY, history, { budget: BUDGET });
    if (violation !== undefined) throw violation;
    return undecided.length;
  }
}
