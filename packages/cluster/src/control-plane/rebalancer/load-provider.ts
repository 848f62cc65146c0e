import type { Peers } from '../control/peers.js';
import { MEMORY_REPORT_LEVEL, NODE_LOAD, NODE_LOAD_WITH_MEMORY, type NodeLoad } from './node-load.js';
import type { OwnLoad } from './own-load.js';

/** Supplies the rebalancer with the load of the nodes. */
export interface LoadProvider {
  /** One report for each node that answers, this one included; asked once a sweep. */
  read(): Promise<readonly NodeLoad[]>;
}

/** Asks all live members in parallel. A node that does not answer is left out: it keeps its replicas and gets none. */
export class AskedLoads implements LoadProvider {
  readonly #own: OwnLoad;
  readonly #peers: Peers;

  constructor(own: OwnLoad, peers: Peers) {
    this.#own = own;
    this.#peers = peers;
  }

  async read(): Promise<readonly NodeLoad[]> {
    const peers = this.#peers;
    const alive = peers.connected().filter((node) => peers.isAlive(node));
    const ask = (node: number): Promise<NodeLoad> => {
      const knowsMemory = (peers.understoodLevelOf(node) ?? 0) >= MEMORY_REPORT_LEVEL;
      return peers.call(node, knowsMemory ? NODE_LOAD_WITH_MEMORY : NODE_LOAD, undefined);
    };
    const answers = await Promise.allSettled(alive.map(ask));
    return [this.#own.read(), ...answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))];
  }
}
