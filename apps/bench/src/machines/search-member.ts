// A member of a cluster with orders, with and without indexes, as a child process of the benchmark.
import { setTimeout as delay } from 'node:timers/promises';
import type { FlotillaClient } from '@flotilla/client';
import { startKvNode } from '@flotilla/kv/endpoint';
import { defineMachine, machinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';
import { webSocketTransport } from '@flotilla/transport-ws';
import { type Load, median, runLoad } from '../figures/load.js';
import { connect } from '../processes/local-servers.js';
import { answerCalls } from '../processes/remote.js';

export type Orders = 'plain' | 'indexed';
/** How many of the two indexes a command gives another value. */
export type Changed = 0 | 1 | 2;

/** The calls that the benchmark makes to this process. */
export interface SearchMember {
  start(folder: string, listen: string, seeds: readonly string[]): Promise<void>;
  /** Places the orders from `from` to before `to`. A customer has 20. */
  fill(machine: Orders, from: number, to: number): Promise<void>;
  /** The median time to find the orders of a random customer, in ms. */
  find(orders: number, withState: boolean): Promise<number>;
  /** Changes random orders. It also reports the processor time of this member, in µs. */
  load(
    machine: Orders,
    changed: Changed,
    orders: number,
    callers: number,
    seconds: number,
  ): Promise<Load & { cpuUs: number }>;
}

interface Order {
  customer: string;
  placedAt: number;
  status: string;
  cents: number;
}

const ORDERS_OF_CUSTOMER = 20;
const SEARCHES = 300;
const FILLERS = 128;

const definition = {
  initial: (): Order => ({ customer: '', placedAt: 0, status: 'open', cents: 0 }),
  commands: { change: (order: Order, fields: Partial<Order>) => void Object.assign(order, fields) },
};
const plain = defineMachine(definition);
const indexed = defineMachine({
  ...definition,
  indexes: { byCustomer: (order) => [order.customer, order.placedAt], byStatus: (order) => order.status },
});

let client: FlotillaClient;
const below = (limit: number): number => Math.floor(runtime.random() * limit);
const change = (machine: Orders, order: number, fields: Partial<Order>): Promise<unknown> =>
  client.machine<typeof plain>(machine).of(`order-${order}`).change(fields);

answerCalls<SearchMember>({
  start: async (folder, listen, seeds) => {
    const { node } = await startKvNode({
      config: { listen: [listen], seeds },
      transports: [webSocketTransport({ runtime })],
      storage: await openNodeStorage({ folder, runtime }),
      groups: storesOfMachines(machinesByName({ machines: { plain, indexed } })).groups,
    });
    await node.whenReady();
    client = await connect([listen]);
  },
  fill: async (machine, from, to) => {
    let next = from;
    const filler = async (): Promise<void> => {
      while (next < to) {
        const order = next++;
        await change(machine, order, {
          customer: `customer-${Math.floor(order / ORDERS_OF_CUSTOMER)}`,
          placedAt: order,
        });
      }
    };
    await Promise.all(Array.from({ length: FILLERS }, filler));
  },
  find: async (orders, state) => {
    const times = [];
    for (let search = 0; search < SEARCHES; search++) {
      const begun = runtime.now();
      const equals = `customer-${below(orders / ORDERS_OF_CUSTOMER)}`;
      const { items } = await client.machine<typeof indexed>('indexed').find('byCustomer', { equals, state }).page();
      if (items.length !== ORDERS_OF_CUSTOMER) throw new Error(`${equals} has ${items.length} orders`);
      times.push(runtime.now() - begun);
    }
    return median(times);
  },
  load: async (machine, changed, orders, callers, seconds) => {
    const before = process.cpuUsage();
    const load = await runLoad(callers, delay(1_000 * seconds), () =>
      change(machine, below(orders), {
        cents: below(1e6),
        ...(changed >= 1 && { status: `step ${below(1_000)}` }),
        ...(changed === 2 && { placedAt: below(1e9) }),
      }),
    );
    const { user, system } = process.cpuUsage(before);
    return { ...load, cpuUs: user + system };
  },
});
