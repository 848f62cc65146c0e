import type { EffectContext } from '@flotilla/machine';
import { delay } from '@flotilla/runtime';
import { Prng } from '@flotilla/runtime/virtual';
import { activeFaults } from '../faults/active/active-faults.js';
import type { ApplicationLife } from '../world/application.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { Services } from './shop-machines.js';

/** The share of attempts that fail before their work, and again after it. */
const FAILS = 0.2;
/** The share of attempts that crash their process after their work. */
const CRASHES = 0.03;
/** The share of effects that crash every process that runs them. */
const POISONOUS = 0.02;
/** In virtual ms. */
const WORK_MS_MAX = 1_500;
const RESTART_MS = 500;

/** A payment provider and a carrier, which take the id of an effect as its idempotency key. */
export class ShopServices {
  /** The orders that were handed to the carrier. */
  readonly shipped: Set<string | undefined> = new Set();
  /** From now on, no call fails or crashes. */
  isMended: boolean = false;
  readonly #cluster: SimulatedCluster;
  readonly #prng: Prng;
  readonly #charges = new Map<string, { readonly order: string | undefined; readonly cents: number }>();
  readonly #refunded = new Set<string>();

  constructor(cluster: SimulatedCluster, prng: Prng) {
    this.#cluster = cluster;
    this.#prng = prng;
  }

  /** What the customer of an order has paid, less the refunds. */
  centsPaidFor(key: string): number {
    const kept = [...this.#charges].filter(([id, { order }]) => order === key && !this.#refunded.has(id));
    return kept.reduce((sum, [, { cents }]) => sum + cents, 0);
  }

  calledFrom(life: ApplicationLife): Services {
    return {
      charge: (effect, cents) =>
        this.#call(life, effect, () => {
          if (!this.#charges.has(effect.id)) this.#charges.set(effect.id, { order: String(effect.key), cents });
        }),
      ship: (effect) => this.#call(life, effect, () => this.shipped.add(String(effect.key))),
      refund: (effect, charge) => this.#call(life, effect, () => this.#refunded.add(charge)),
    };
  }

  async #call(life: ApplicationLife, { id }: EffectContext, work: () => unknown): Promise<void> {
    this.#mayFail();
    await delay(life.runtime, this.#prng.integer(1, WORK_MS_MAX));
    work();
    if (!this.isMended && (new Prng(id).chance(POISONOUS) || this.#prng.chance(CRASHES))) await this.#crash(life);
    this.#mayFail();
  }

  #mayFail(): void {
    if (!this.isMended && this.#prng.chance(FAILS)) throw new Error('the service has failed');
  }

  /** Never resolves. A supervisor starts the process again, unless a fault keeps its computer down. */
  #crash({ node: name, runtime }: ApplicationLife): Promise<void> {
    const cluster = this.#cluster;
    const node = cluster.nodes.get(name);
    cluster.director.nextTurn(() => {
      if (node?.runtime !== runtime) return;
      node.kill();
      cluster.injected('crashing-effect');
      cluster.director.setTimer(RESTART_MS, () => {
        if (!this.isMended && !activeFaults(cluster).downs.isHeld(name))
          cluster.background(`start of ${name}`, node.start());
      });
    });
    return new Promise(() => undefined);
  }
}
