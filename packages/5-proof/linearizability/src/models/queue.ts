import { structurallyEqual } from '../model/structure.js';
import { type Model, show } from '../model/model.js';

/** Operations on a queue. */
export type QueueInput<Value> = { readonly type: 'enqueue'; readonly value: Value } | { readonly type: 'dequeue' };

/** A dequeue returns the removed value, or null if the queue was empty; an enqueue returns null. */
export type QueueOutput<Value> = Value | null;

/** A first-in, first-out queue. */
export function queue<Value extends {}>(): Model<readonly Value[], QueueInput<Value>, QueueOutput<Value>> {
  return {
    name: 'queue',
    init: [],
    step(state, input, output) {
      if (input.type === 'enqueue') return [...state, input.value];
      if (output !== undefined && !structurallyEqual(state[0] ?? null, output)) return undefined;
      return state.length === 0 ? state : state.slice(1);
    },
    readOnly: (input, output) => input.type === 'dequeue' && output === null,
    describe: (input, output) =>
      input.type === 'enqueue' ? `enqueue ${show(input.value)}` : `dequeue → ${show(output)}`,
    describeState: show,
  };
}
