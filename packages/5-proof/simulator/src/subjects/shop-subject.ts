import type { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { storesOfMachines } from '@flotilla/machine/internal';
import { delay } from '@flotilla/runtime';
import { activeFaults } from '../faults/active/active-faults.js';
import { violated } from '../invariants/invariant.js';
import { type ApplicationInstance, type ApplicationLife, kvApplicationWith } from '../world/application.js';
import { connectKvClient } from './kv-access.js';
import { kvSubject } from './kv-subject.js';
import { type Order, shopMachines, STOCK_OF_ITEM } from './shop-machines.js';
import { ShopServices } from './shop-services.js';
import type { Subject, Workload, WorkloadContext } from './subject.js';

/** More than its stock, so that some orders find an item sold out. */
const ORDERS_OF_ITEM = 12;
/** In virtual ms. */
const PAUSE_MS_MAX = 800;
const DEPLOY_STEP_MS = 4_000;
const GRACE_MS = 2_000;
const POLL_MS = 1_000;
const PATIENT = { timeoutMs: 60_000 };
const ENDS: readonly Order['status'][] = ['sold out', 'shipped', 'refunded'];

/**
 * An order saga, with a rolling deploy from euros to cents and with effects that fail or crash their process. In the
 * end, each customer must have paid the price of a shipped order or nothing, and the stock must lack what was shipped.
 */
export function shopSubject(): Subject {
  // A run creates its workload before it starts a process.
  let shop: ShopWorkload;
  return {
    ...kvSubject,
    raisesLevelAtOnce: true,
    application: { open: (life) => shop.openProcess(life) },
    workload: (context) => (shop = new ShopWorkload(context)),
  };
}

class ShopWorkload implements Workload {
  operations = 0;
  readonly undecided = 0;
  readonly #context: WorkloadContext;
  readonly #services: ShopServices;
  readonly #orders = new Map<string, { readonly cents: number; isAcknowledged: boolean }>();
  #client: FlotillaClient | undefined;
  #customers: Promise<void> | undefined;
  #version: 1 | 2 = 1;
  #isStopped = false;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#services = new ShopServices(context.cluster, context.prng.fork('services'));
  }

  get #db(): FlotillaClient {
    return this.#client as FlotillaClient;
  }

  /** A process runs the version that was deployed when it started. A stop lets its effects finish. */
  openProcess(life: ApplicationLife): ApplicationInstance {
    const machines = shopMachines(this.#version, this.#services.calledFrom(life));
    const { groups, drain } = storesOfMachines(machines, { printsFailures: false });
    const server = kvApplicationWith(() => groups).open(life);
    const stop = async (): Promise<void> => {
      const grace = new AbortController();
      const timer = life.runtime.setTimer(GRACE_MS, () => grace.abort());
      await drain(grace.signal);
      timer.cancel();
      await server.stop?.();
    };
    return { ...server, stop };
  }

  async start(): Promise<void> {
    const { cluster } = this.#context;
    this.#client = await connectKvClient(cluster, 'client1', cluster.endpoints);
    this.#customers = this.#placeOrders();
    cluster.background('the deploy', this.#deploy());
  }

  async #placeOrders(): Promise<void> {
    const { cluster, prng } = this.#context;
    while (!this.#isStopped) {
      await delay(cluster.director, prng.integer(1, PAUSE_MS_MAX));
      await this.#place({ timeoutMs: 2_000 }).catch((error: unknown) => {
        if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      });
    }
  }

  async #place(options: { readonly timeoutMs: number }): Promise<void> {
    const number = this.operations++;
    const key = `order ${number}`;
    const order = { cents: 100 * this.#context.prng.integer(1, 100), isAcknowledged: false };
    this.#orders.set(key, order);
    const instance = this.#db.machine('order').of(key, options);
    await instance['place']?.(`item ${Math.floor(number / ORDERS_OF_ITEM)}`, order.cents);
    order.isAcknowledged = true;
  }

  async #deploy(): Promise<void> {
    const { cluster } = this.#context;
    for (const [name, node] of cluster.nodes) {
      await delay(cluster.director, DEPLOY_STEP_MS);
      if (this.#isStopped) return;
      this.#version = 2;
      if (node.running === undefined) continue;
      await node.stop();
      if (!activeFaults(cluster).downs.isHeld(name)) cluster.background(`start of ${name}`, node.start());
      cluster.injected('deploy');
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = this.#services.isMended = true;
    await this.#customers;
    // A process that the deploy is stopping starts again meanwhile.
    await delay(this.#context.cluster.director, DEPLOY_STEP_MS);
  }

  probe(): Promise<void> {
    return this.#place(PATIENT);
  }

  async check(): Promise<void> {
    const shipped = new Map<string, number>();
    for (const [key, { cents, isAcknowledged }] of this.#orders) {
      const order = await this.#ended(key);
      if (order === undefined && isAcknowledged) violated('saga', `${key} was acknowledged, and is lost`);
      const isShipped = order?.status === 'shipped';
      const paid = this.#services.centsPaidFor(key);
      if (paid !== (isShipped ? cents : 0))
        violated(
          'saga',
          `${key} of ${cents} cents is ${order?.status ?? 'missing'}, and its customer has paid ${paid}`,
        );
      if (order === undefined) continue;
      shipped.set(order.item, (shipped.get(order.item) ?? 0) + Number(isShipped));
      if (isShipped && !this.#services.shipped.has(key)) violated('saga', `${key} is shipped, but not by the carrier`);
      if (isShipped && order.paidCents !== cents)
        violated('saga', `${key} has booked ${order.paidCents} of ${cents} cents`);
    }
    while (await this.#retryStuckWork()) await delay(this.#context.cluster.director, POLL_MS);
    for (const [item, count] of shipped) {
      const stock = (await this.#db.machine('stock').show(item, PATIENT))?.state as { readonly left: number };
      if (stock.left !== STOCK_OF_ITEM - count)
        violated('saga', `${count} of ${item} were shipped, and ${stock.left} are left`);
    }
  }

  /** Waits until an order has ended. The run's deadline reports one that never does. */
  async #ended(key: string): Promise<Order | undefined> {
    for (;;) {
      const order = (await this.#db.machine('order').show(key, PATIENT))?.state as Order | undefined;
      if (order === undefined || ENDS.includes(order.status)) return order;
      await this.#retryStuckWork();
      await delay(this.#context.cluster.director, POLL_MS);
    }
  }

  /** Does what an operator would with parked and failed effects. Resolves to whether any work is left. */
  async #retryStuckWork(): Promise<boolean> {
    const orders = this.#db.machine('order');
    let isLeft = false;
    for await (const { key, id, state } of orders.listWork(PATIENT)) {
      isLeft = true;
      if (state !== 'waiting' && (await orders.retryWork(key, id, PATIENT)))
        this.#context.cluster.injected(`${state}-effect`);
    }
    return isLeft;
  }

  close(): Promise<void> {
    return this.#db.close();
  }
}
