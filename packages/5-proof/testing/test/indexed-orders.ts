import { defineMachine, type Indexes } from '@flotilla/machine';

export interface Order {
  customer: string;
  cents: number;
  tags: string[];
}

export function orderWith<I extends Indexes<Order>>(indexes: I, indexRevisions: { [Name in keyof I]?: number } = {}) {
  return defineMachine({
    initial: (): Order => ({ customer: '', cents: 0, tags: [] }),
    commands: {
      set: (state, fields: Partial<Order>) => void Object.assign(state, fields),
      setLater(_state, fields: Partial<Order>) {
        this.schedule(this.now + 1_000, 'set', fields);
      },
      end() {
        this.remove();
      },
    },
    queries: { cents: (state, factor: number = 1) => state.cents * factor },
    indexes,
    indexRevisions,
  });
}

export const byCustomer = (state: Order): [string, number] => [state.customer, state.cents];

const ORDERS = { a: ['ada', 30], b: ['ada', 10], c: ['adam', 20], d: ['bob', 5], e: ['ada', 20] } as const;

export async function place(orders: {
  of(key: string): { set(fields: Partial<Order>): Promise<unknown> };
}): Promise<void> {
  await Promise.all(Object.entries(ORDERS).map(([key, [customer, cents]]) => orders.of(key).set({ customer, cents })));
}
