import type { Model } from '@flotilla/linearizability';

/** What a write does to the expiry of its key. */
export interface Expiry {
  /** When the write was sent, plus its time to live. Infinity if it has none. */
  readonly endsAt: number;
  readonly keepTtl: boolean;
}

export type Relation = '<' | '<=' | '=' | '!=' | '>=' | '>';

/** An operation on a key that holds a number and may expire. */
export type NumberInput = { readonly key: string } & (
  | { readonly type: 'get' }
  | ({ readonly type: 'put' | 'add' | 'min' | 'max'; readonly operand: number } & Expiry)
  /** Adds `operand` if the value, or 0 for a missing key, is in this relation to `bound`. */
  | ({ readonly type: 'addIf'; readonly relation: Relation; readonly bound: number; readonly operand: number } & Expiry)
  | { readonly type: 'expire'; readonly endsAt: number }
  /** No client asks for this step: the store deletes the key at this time. */
  | { readonly type: 'end'; readonly atMs: number }
);

/**
 * `get` returns a pair or null; `add`, `min` and `max` the new value; `addIf` and `expire` whether they succeeded; the
 * others null.
 */
export type NumberOutput = { readonly value: number; readonly expires: boolean } | number | boolean | null;

/** Null stands for a missing key. */
type State = { readonly value: number; readonly endsAt: number } | null;

/**
 * Keys with atomic numbers and expiry, as a client sees them. A key may end once the time to live of the write that set
 * its expiry has passed since that write was sent. The model knows nothing of the time that a group keeps.
 */
export const expiringNumbers: Model<State, NumberInput, NumberOutput> = {
  name: 'expiring numbers',
  init: null,
  partition: ({ key }) => key,
  step(state, input, output) {
    if (input.type === 'end') return state !== null && state.endsAt <= input.atMs ? null : undefined;
    const [next, expected] = executed(state, input);
    return output === undefined || JSON.stringify(output) === JSON.stringify(expected) ? next : undefined;
  },
  readOnly: ({ type }, output) => type === 'get' || output === false,
  describe,
  describeState: (state) => (state === null ? 'missing' : `${state.value}${until(state.endsAt)}`),
};

function executed(state: State, input: Exclude<NumberInput, { type: 'end' }>): [State, NumberOutput] {
  if (input.type === 'get') return [state, state && { value: state.value, expires: state.endsAt < Infinity }];
  if (input.type === 'expire') return [state && { value: state.value, endsAt: input.endsAt }, state !== null];
  const { operand, keepTtl } = input;
  const endsAt = keepTtl && state !== null && state.endsAt < Infinity ? state.endsAt : input.endsAt;
  const sum = (state?.value ?? 0) + operand;
  if (input.type === 'put') return [{ value: operand, endsAt }, null];
  if (input.type === 'addIf') {
    return holds(state?.value ?? 0, input.relation, input.bound) ? [{ value: sum, endsAt }, true] : [state, false];
  }
  const value = input.type === 'add' ? sum : Math[input.type](state?.value ?? operand, operand);
  return [{ value, endsAt }, value];
}

function holds(value: number, relation: Relation, bound: number): boolean {
  if (relation === '!=') return value !== bound;
  return relation.includes(value < bound ? '<' : value > bound ? '>' : '=');
}

function describe(input: NumberInput, output: NumberOutput | undefined): string {
  const result = output === undefined ? '?' : JSON.stringify(output);
  if (input.type === 'get') return `get → ${result}`;
  if (input.type === 'end') return `ends at ${input.atMs.toFixed(1)}`;
  if (input.type === 'expire') return `expire${until(input.endsAt)} → ${result}`;
  const condition = input.type === 'addIf' ? ` ${input.relation} ${input.bound}:` : '';
  return `${input.type}${condition} ${input.operand}${until(input.endsAt)}${input.keepTtl ? ' keepTtl' : ''} → ${result}`;
}

function until(endsAt: number): string {
  return endsAt === Infinity ? '' : ` until ${endsAt.toFixed(1)}`;
}
