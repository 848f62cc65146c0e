// The code that the members of `machine-deploy` get, one deploy after the other.
import { type AnyMachine, defineMachine } from '@flotilla/machine';

export type Deploy = 'first' | 'with migrate' | 'changed index';

const first = defineMachine({
  initial: () => ({ customer: '', cents: 0 }),
  commands: { set: (order, customer: string, cents: number) => void Object.assign(order, { customer, cents }) },
  indexes: { byCustomer: (order) => [order.customer, order.cents] },
});

interface Order {
  customer: string;
  price: { cents: number };
}

function migrated(byCustomer: (order: Order) => [string, number]): AnyMachine {
  return defineMachine({
    previous: first,
    migrate: ({ customer, cents }) => ({ customer, price: { cents } }),
    initial: () => ({ customer: '', price: { cents: 0 } }),
    commands: {
      set: (order, customer: string, cents: number) => void Object.assign(order, { customer, price: { cents } }),
    },
    indexes: { byCustomer },
  });
}

export const DEPLOYS: Readonly<Record<Deploy, AnyMachine>> = {
  first,
  'with migrate': migrated(({ customer, price }) => [customer, price.cents]),
  'changed index': migrated(({ customer, price }) => [customer, -price.cents]),
};
