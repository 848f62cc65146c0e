import type { Prng } from '@flotilla/runtime/virtual';
import { Direction, OPEN, TcpProxy, type Traffic, type TrafficTally, trafficTally } from '@flotilla/fleet';

/** From one place to another. */
export type Edge = readonly [from: number, to: number];

/**
 * The network between members: a proxy for each pair of a connecting and a listening member, and a direction for each
 * ordered pair.
 */
export class Network implements AsyncDisposable {
  readonly tally: TrafficTally = trafficTally();
  readonly #ports: readonly number[];
  readonly #directions: readonly (readonly Direction[])[];
  readonly #proxies = new Map<string, TcpProxy>();

  private constructor(ports: readonly number[], random: Prng) {
    this.#ports = ports;
    this.#directions = ports.map((_, from) =>
      ports.map((__, to) => new Direction(this.tally, random.fork(`${from}>${to}`))),
    );
  }

  /** Starts the proxies for members that listen on these ports of the loopback address, one per place. */
  static async start(ports: readonly number[], random: Prng): Promise<Network> {
    const network = new Network(ports, random);
    for (const [from, to] of network.edges()) {
      const proxy = await TcpProxy.start({
        target: ports[to] ?? 0,
        there: network.direction(from, to),
        back: network.direction(to, from),
      });
      network.#proxies.set(`${from}>${to}`, proxy);
    }
    return network;
  }

  /** The proxy ports that the member at a place must use, by the port of the listening member. */
  dialsOf(from: number): Record<number, number> {
    const dials: Record<number, number> = {};
    for (const [to, port] of this.#ports.entries()) {
      const proxy = this.#proxies.get(`${from}>${to}`);
      if (proxy !== undefined) dials[port] = proxy.port;
    }
    return dials;
  }

  /** All ordered pairs of the given places. */
  edges(places: readonly number[] = [...this.#ports.keys()]): Edge[] {
    return places.flatMap((from) => places.filter((to) => to !== from).map((to): Edge => [from, to]));
  }

  /** The traffic from one place to another. */
  direction(from: number, to: number): Direction {
    const direction = this.#directions[from]?.[to];
    if (direction === undefined) throw new Error(`there is no link from place ${from} to ${to}`);
    return direction;
  }

  /** Sets the conditions of some directions. */
  set(edges: readonly Edge[], traffic: Traffic): void {
    for (const [from, to] of edges) this.direction(from, to).traffic = traffic;
  }

  /** Heals all directions. */
  heal(): void {
    for (const [from, to] of this.edges()) {
      const direction = this.direction(from, to);
      if (direction.traffic.kind !== 'open') direction.traffic = OPEN;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#proxies.values()].map(async (proxy) => await proxy[Symbol.asyncDispose]()));
  }
}
