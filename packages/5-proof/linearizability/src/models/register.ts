import { structurallyEqual } from '../model/structure.js';
import { type Model, type ModelOperation, show } from '../model/model.js';
import { type UniqueWriteRole, ValueNumbers } from '../unique-writes/role.js';

/** Operations on a register. */
export type RegisterInput<Value> = { readonly type: 'read' } | { readonly type: 'write'; readonly value: Value };

/** A read returns the value, which is null before the first write unless `initial` is given. A write returns null. */
export type RegisterOutput<Value> = Value | null;

/** A register with read and write. `initial` is its first value. */
export function register<Value extends {}>(
  initial: Value | null = null,
): Model<Value | null, RegisterInput<Value>, RegisterOutput<Value>> {
  return { ...compareAndSetRegister(initial), name: 'register' };
}

/** Operations on a register with compare-and-set. */
export type CompareAndSetInput<Value> =
  | RegisterInput<Value>
  | { readonly type: 'cas'; readonly from: Value | null; readonly to: Value };

/**
 * A read returns the value, a write null, and a compare-and-set whether it found `from`. False is an observation too:
 * at some instant during the call, the register had another value.
 */
export type CompareAndSetOutput<Value> = Value | boolean | null;

/** A register with read, write and compare-and-set. */
export function compareAndSetRegister<Value extends {}>(
  initial: Value | null = null,
): Model<Value | null, CompareAndSetInput<Value>, CompareAndSetOutput<Value>> {
  return {
    name: 'compare-and-set register',
    init: initial,
    step(state, input, output) {
      if (input.type === 'write') return input.value;
      if (input.type === 'read') return output === undefined || structurallyEqual(state, output) ? state : undefined;
      const matches = structurallyEqual(state, input.from);
      if (output !== undefined && output !== matches) return undefined;
      return matches ? input.to : state;
    },
    readOnly: (input, output) => input.type === 'read' || (input.type === 'cas' && output === false),
    uniqueWrites: (operations) => rolesOf(operations, initial),
    describe(input, output) {
      if (input.type === 'read') return `read → ${show(output)}`;
      if (input.type === 'write') return `write ${show(input.value)}`;
      return `cas ${show(input.from)} ${show(input.to)} → ${show(output)}`;
    },
    describeState: show,
  };
}

/** A failed compare-and-set shows which value the register did not have. Roles cannot express that. */
function rolesOf<Value>(
  operations: readonly ModelOperation<CompareAndSetInput<Value>, CompareAndSetOutput<Value>>[],
  initial: Value | null,
): readonly UniqueWriteRole[] | undefined {
  const numbers = new ValueNumbers<CompareAndSetOutput<Value>>(initial);
  const written: number[] = [];
  for (const { input, output } of operations) {
    if (input.type === 'cas' && output === false) return undefined;
    if (input.type === 'read') written.push(0);
    else written.push(numbers.written(input.type === 'write' ? input.value : input.to));
  }
  if (!numbers.areUnique) return undefined;
  return operations.map(({ input, output }, index): UniqueWriteRole => {
    const value = written[index] as number;
    if (input.type === 'write') return { kind: 'write', value };
    if (input.type === 'cas') return { kind: 'replace', path: [numbers.seen(input.from)], value };
    return output === undefined ? { kind: 'ignored' } : { kind: 'read', path: [numbers.seen(output)] };
  });
}
