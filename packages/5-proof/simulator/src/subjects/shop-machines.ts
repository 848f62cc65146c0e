// The order saga of docs/reference/effects.md, in two versions: the first passes amounts in euros, the second in cents.
import { type AnyMachine, defineMachine, type EffectContext } from '@flotilla/machine';

/** The outside world, as the effects of one process reach it. Each call may fail, before or after its work. */
export interface Services {
  charge(context: EffectContext, cents: number): Promise<void>;
  ship(context: EffectContext): Promise<void>;
  refund(context: EffectContext, charge: string): Promise<void>;
}

export interface Order {
  status: 'new' | 'reserving' | 'sold out' | 'charging' | 'shipping' | 'shipped' | 'refunding' | 'refunded';
  item: string;
  /** In the unit of the version. */
  price: number;
  /** The id of the effect that charges. */
  charge: string;
  /** What `charged` has heard. */
  paidCents: number;
}

export const STOCK_OF_ITEM = 8;

/** The machines that a process of one version runs. */
export function shopMachines(version: 1 | 2, services: Services): ReadonlyMap<string, AnyMachine> {
  const first = orderMachine(services);
  return new Map([
    ['order', version === 1 ? first : orderMachine(services, first)],
    ['stock', stockMachine()],
  ]);
}

function stockMachine(): AnyMachine {
  return defineMachine({
    initial: () => ({ left: STOCK_OF_ITEM }),
    commands: {
      reserve(state) {
        if (state.left === 0) throw Object.assign(new Error('sold out'), { stack: '' });
        state.left--;
        this.send('order', this.sender?.key, 'reserved');
      },
      release: (state) => {
        state.left++;
      },
    },
  });
}

function orderMachine(services: Services, previous?: AnyMachine): AnyMachine {
  const centsPerUnit = previous === undefined ? 100 : 1;
  const migrate = (old: object): Order => ({ ...(old as Order), price: 100 * (old as Order).price });
  return defineMachine({
    ...(previous !== undefined && { previous, migrate }),
    initial: (): Order => ({ status: 'new', item: '', price: 0, charge: '', paidCents: 0 }),
    commands: {
      place(state, item: string, cents: number) {
        Object.assign(state, { status: 'reserving', item, price: cents / centsPerUnit });
        this.send({ machine: 'stock', key: item, failed: 'soldOut' }, 'reserve');
      },
      soldOut: (state) => void (state.status = 'sold out'),
      reserved(state) {
        state.status = 'charging';
        state.charge = this.effect('charge', [state.price], { done: 'charged', failed: 'undo', attempts: 3 });
      },
      charged(state, _result: unknown, price: number) {
        state.status = 'shipping';
        state.paidCents = this.argumentsVersion === 1 ? 100 * price : price;
        this.effect('ship', [], { done: 'shipped', failed: 'undo', attempts: 3 });
      },
      shipped: (state) => void (state.status = 'shipped'),
      undo(state) {
        state.status = 'refunding';
        this.send('stock', state.item, 'release');
        this.effect('refund', [state.charge], { done: 'refunded', attempts: 3 });
      },
      refunded: (state) => void (state.status = 'refunded'),
    },
    effects: {
      charge(price: number): Promise<void> {
        return services.charge(this, price * centsPerUnit);
      },
      ship(): Promise<void> {
        return services.ship(this);
      },
      refund(charge: string): Promise<void> {
        return services.refund(this, charge);
      },
    },
  });
}
