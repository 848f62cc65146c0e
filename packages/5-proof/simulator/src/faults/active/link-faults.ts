import type { Delay, LinkLoss, MemoryNetwork, NetworkEffect } from '@flotilla/transport/memory';
import type { FaultAction } from '../fault.js';

/** The effect of an action on one direction of a link. */
export interface LinkFault {
  readonly from: string;
  readonly to: string;
  /** Messages are dropped. */
  readonly cut?: true;
  /** Messages are held back. */
  readonly clogged?: true;
  readonly latency?: Delay;
  readonly loss?: LinkLoss;
  readonly bytesPerSecond?: number;
}

interface HeldLinkFault extends LinkFault {
  readonly action: FaultAction;
}

interface Isolation {
  readonly action: number;
  lost(): void;
}

/** For each effect on the network, the faults that cause it. */
const EFFECTS: Readonly<Record<'lost' | 'held' | 'stalled' | 'broken' | 'throttled', (fault: LinkFault) => boolean>> = {
  lost: (fault) => fault.cut === true,
  held: (fault) => fault.clogged === true,
  stalled: (fault) => fault.loss?.stallProbability !== undefined,
  broken: (fault) => fault.loss?.breakProbability !== undefined,
  throttled: (fault) => fault.bytesPerSecond !== undefined,
};

/**
 * The active link faults, by action, so that overlapping faults end independently. The latest latency and loss apply,
 * and the lowest bandwidth.
 */
export class LinkFaults {
  readonly #network: MemoryNetwork;
  readonly #tookEffect: (action: FaultAction) => void;
  readonly #faults = new Map<string, HeldLinkFault[]>();
  readonly #isolations = new Map<string, Isolation[]>();

  constructor(network: MemoryNetwork, tookEffect: (action: FaultAction) => void) {
    this.#network = network;
    this.#tookEffect = tookEffect;
    network.onInjected = (effect, from, to) => this.#injected(effect, from, to);
  }

  /** Applies faults to links. */
  inject(action: FaultAction, faults: readonly LinkFault[]): void {
    for (const fault of faults) {
      if (fault.from === fault.to) continue;
      const key = keyOf(fault.from, fault.to);
      const held = this.#faults.get(key) ?? [];
      held.push({ ...fault, action });
      this.#faults.set(key, held);
      this.#apply(fault.from, fault.to, held);
    }
  }

  /** Cuts a computer off from all others, and from clients. `lost` is notified of every message that is lost by it. */
  isolate(action: Pick<FaultAction, 'number'>, computer: string, lost: () => void): void {
    const isolations = this.#isolations.get(computer) ?? [];
    isolations.push({ action: action.number, lost });
    this.#isolations.set(computer, isolations);
    this.#network.isolate(computer);
  }

  /** Removes all of an action's faults. */
  heal(action: Pick<FaultAction, 'number'>): void {
    for (const [computer, isolations] of this.#isolations) {
      const left = isolations.filter((isolation) => isolation.action !== action.number);
      if (left.length === isolations.length) continue;
      if (left.length > 0) this.#isolations.set(computer, left);
      else this.#rejoin(computer);
    }
    for (const held of this.#faults.values()) {
      const own = held.find((fault) => fault.action.number === action.number);
      if (own !== undefined) this.healLink(action, own.from, own.to);
    }
  }

  /** Heals one link, and leaves the rest of the action active. */
  healLink(action: Pick<FaultAction, 'number'>, from: string, to: string): void {
    const key = keyOf(from, to);
    const held = this.#faults.get(key);
    if (held === undefined) return;
    const left = held.filter((fault) => fault.action.number !== action.number);
    if (left.length > 0) this.#faults.set(key, left);
    else this.#faults.delete(key);
    this.#apply(from, to, left);
  }

  /** Whether messages from one computer to another are dropped. */
  isCut(from: string, to: string): boolean {
    if (this.#isolations.has(from) || this.#isolations.has(to)) return true;
    return (this.#faults.get(keyOf(from, to)) ?? []).some((fault) => fault.cut === true);
  }

  #rejoin(computer: string): void {
    this.#isolations.delete(computer);
    this.#network.rejoin(computer);
    // This also healed links that other actions still cut.
    for (const other of this.#isolations.keys()) this.#network.isolate(other);
    for (const held of this.#faults.values()) {
      const cut = held.find((fault) => fault.cut === true);
      if (cut !== undefined && (cut.from === computer || cut.to === computer)) this.#network.cut(cut.from, cut.to);
    }
  }

  #apply(from: string, to: string, held: readonly HeldLinkFault[]): void {
    const network = this.#network;
    if (this.isCut(from, to)) network.cut(from, to);
    else network.heal(from, to);
    if (held.some((fault) => fault.clogged === true)) network.clog(from, to);
    else network.release(from, to);
    network.setLatency(this.#latency(held), from, to);
    network.setLoss(held.findLast((fault) => fault.loss !== undefined)?.loss ?? {}, from, to);
    const bandwidths = held.flatMap(({ bytesPerSecond }) => bytesPerSecond ?? []);
    network.setBandwidth(bandwidths.length === 0 ? undefined : Math.min(...bandwidths), from, to);
  }

  /** The latency of the latest fault. Using it counts as an effect of that fault. */
  #latency(held: readonly HeldLinkFault[]): Delay | undefined {
    const fault = held.findLast(({ latency }) => latency !== undefined);
    const latency = fault?.latency;
    if (fault === undefined || latency === undefined) return undefined;
    return (random) => {
      this.#tookEffect(fault.action);
      return typeof latency === 'number' ? latency : latency(random);
    };
  }

  #injected(effect: NetworkEffect, from: string, to: string): void {
    if (effect === 'crashed') return;
    const has = EFFECTS[effect];
    for (const fault of this.#faults.get(keyOf(from, to)) ?? []) if (has(fault)) this.#tookEffect(fault.action);
    if (effect !== 'lost' || this.#isolations.size === 0) return;
    for (const computer of [from, to]) {
      for (const isolation of this.#isolations.get(computer) ?? []) isolation.lost();
    }
  }
}

function keyOf(from: string, to: string): string {
  return `${from}>${to}`;
}
