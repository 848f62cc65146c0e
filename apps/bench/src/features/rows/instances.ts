import type { Instances } from 'flotilla';
import { CALLERS } from '../amounts.js';
import type { Cluster } from '../cluster.js';
import type { Feature, Job } from '../feature.js';
import { GET, PUTS, SELECT } from '../floors.js';
import type { order } from '../member/typed-code.js';
import { drain, repeat } from '../repeat.js';

const PAGES = 100;
const MATCHES = [200, 5_000] as const;
/** As many as in the rows for pages of keys. */
const LISTED = [2_000, 50_000] as const;

function ordersOf({ client }: Cluster): Instances<typeof order> {
  return client.machine<typeof order>('order');
}

/** The keys of the orders begin with the customer and a dash. */
function placeOrders(cluster: Cluster, customer: string, count: number): Promise<number> {
  return repeat(count, (number) => ordersOf(cluster).of(`${customer}-${number}`).place(customer, number), CALLERS);
}

/** A row that reads the orders of one customer, who has so many as its size. */
function reading(
  name: string,
  unit: string,
  sizes: Feature['sizes'],
  floor: Job,
  read: (cluster: Cluster, customer: string) => Promise<number>,
): Feature {
  return {
    name,
    unit,
    input: 'instances',
    sizes,
    floor,
    async prepare({ cluster, size }) {
      const customer = await cluster.shared(`customer${size}`, (each) => placeOrders(cluster, each, size));
      return () => read(cluster, customer);
    },
  };
}

export const INSTANCE_ROWS: readonly Feature[] = [
  {
    name: 'create indexed instances, client',
    unit: 'instance',
    input: 'instances',
    sizes: [500, 5_000],
    floor: PUTS,
    prepare:
      ({ cluster, size, name }) =>
      () =>
        placeOrders(cluster, name, size),
  },
  reading('search, page of 20 with states, client', 'page', MATCHES, GET, (cluster, equals) =>
    repeat(PAGES, () => ordersOf(cluster).find('by', { equals, limit: 20, state: true }).page()),
  ),
  reading('search, page of 20 with states, http', 'page', MATCHES, GET, (cluster, equals) =>
    repeat(PAGES, () => cluster.http('GET', `instances?machine=order&index=by&equals=${equals}&limit=20&state=true`)),
  ),
  reading('search, all with states, client', 'instance', MATCHES, SELECT, (cluster, equals) =>
    drain(ordersOf(cluster).find('by', { equals, state: true })),
  ),
  reading('list instances, client', 'instance', MATCHES, SELECT, (cluster, customer) =>
    drain(ordersOf(cluster).list({ prefix: `${customer}-` })),
  ),
  reading('page of 20 instances, client', 'page', LISTED, GET, (cluster, customer) =>
    repeat(PAGES, () =>
      ordersOf(cluster)
        .list({ prefix: `${customer}-`, limit: 20 })
        .page(),
    ),
  ),
  reading('page of 20 instances, http', 'page', LISTED, GET, (cluster, customer) =>
    repeat(PAGES, () => cluster.http('GET', `instances?machine=order&prefix=${customer}-&limit=20`)),
  ),
];
