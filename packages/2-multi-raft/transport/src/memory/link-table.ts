import type { Prng } from '@flotilla/runtime/virtual';
import type { Delay } from './delay.js';
import { Link } from './link.js';

/** The directed links of a network, created on first use, and the settings for all links. */
export class LinkTable {
  readonly #prng: Prng;
  readonly #links = new Map<string, Link>();
  readonly #isolated = new Set<string>();
  #latency: Delay;
  #bytesPerSecond: number | undefined;

  constructor(prng: Prng, latency: Delay) {
    this.#prng = prng;
    this.#latency = latency;
  }

  /** The link from one node to another. Settings for all links do not apply to a node's link to itself. */
  link(from: string, to: string): Link {
    const key = `${from}>${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      const itself = from === to;
      link = new Link(from, to, this.#prng, itself ? 0 : this.#latency, itself ? undefined : this.#bytesPerSecond);
      link.cut = !itself && (this.#isolated.has(from) || this.#isolated.has(to));
      this.#links.set(key, link);
    }
    return link;
  }

  /** All links that were used. */
  all(): IterableIterator<Link> {
    return this.#links.values();
  }

  /** The latency of links without their own setting. */
  get latency(): Delay {
    return this.#latency;
  }

  /** Sets the latency of all links, including future ones. */
  setLatency(latency: Delay): void {
    this.#latency = latency;
    for (const link of this.#links.values()) if (link.from !== link.to) link.latency = latency;
  }

  /** Sets the bandwidth of all links, including future ones. */
  setBandwidth(bytesPerSecond: number | undefined): void {
    this.#bytesPerSecond = bytesPerSecond;
    for (const link of this.#links.values()) link.bytesPerSecond = bytesPerSecond;
  }

  /** Cuts all links of a node, including future ones. */
  isolate(node: string): void {
    this.#isolated.add(node);
    for (const link of this.of(node)) link.cut = true;
  }

  /** Future links of the node will work again. */
  endIsolation(node: string): void {
    this.#isolated.delete(node);
  }

  /** Future links of all nodes will work again. */
  endIsolations(): void {
    this.#isolated.clear();
  }

  /** The links between a node and others, in both directions. */
  *of(node: string): IterableIterator<Link> {
    for (const link of this.#links.values()) {
      if (link.from !== link.to && (link.from === node || link.to === node)) yield link;
    }
  }
}
