// The code that the members of the subject `search` get in turn.
import { type AnyMachine, defineMachine, type Indexes } from '@flotilla/machine';
import type { Order } from './search-model.js';

export type State = NonNullable<Order>;

export const CUSTOMERS: readonly string[] = ['ada', 'adam', 'bob'];
/** The name of what the broken index throws. */
export const BROKEN_INDEX = 'BrokenIndex';

const byCustomer = ({ customer, cents }: State): [string, number] => [customer, cents];
const cheap = ({ cents }: State): number | undefined => (cents < 70 ? cents : undefined);
const dear = ({ cents }: State): number | undefined => (cents > 30 ? 100 - cents : undefined);

function broken(order: State): number | undefined {
  if (order.cents % 25 === 13) throw Object.assign(new Error('unlucky'), { name: BROKEN_INDEX });
  return cheap(order);
}

/** What the index `added` gives in any deploy, unless it throws. */
export const ADDED: readonly ((order: State) => number | undefined)[] = [cheap, dear];

/** They add an index, break it for a few orders, and change it. The next round takes it back. */
export const DEPLOYS: readonly Indexes<State>[] = [
  { byCustomer },
  { byCustomer, added: cheap },
  { byCustomer: (order) => [order.customer, order.cents], added: broken },
  { byCustomer, added: dear },
];

export function machineWith(indexes: Indexes<State>): AnyMachine {
  return defineMachine({
    initial: (): State => ({ customer: '', cents: 0 }),
    commands: { set: (state, order: State) => void Object.assign(state, order) },
    indexes,
  });
}
