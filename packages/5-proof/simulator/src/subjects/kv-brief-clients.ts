import { FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import type { LinkLoss } from '@flotilla/transport/memory';
import { drawLogUniform } from '../faults/define-fault.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

const HOST = 'brief';
/** From less than a round trip to an hour. Above about 100 s, a client registers its session (virtual ms). */
const TIMEOUTS_MS = [5, 300, 10_000, 90_000, 130_000, 300_000, 3_600_000];
/**
 * From longer than a client waits for a silent connection, to longer than a group remembers an ended session (virtual
 * ms).
 */
const STALL_MS = [8_000, 300_000] as const;
const STALL_PROBABILITY = 0.25;
const PAUSE_MS = 2_000;

/**
 * Clients that connect, write once and close, one after the other. Their connections often stall, as behind a proxy
 * that hangs. The client retries on another, and the stalled bytes arrive long after its session has ended. The
 * invariant `exactly-once` notices if they are applied again.
 */
export class KvBriefClients {
  readonly #cluster: SimulatedCluster;
  readonly #prng: Prng;
  readonly #signal: AbortSignal;

  constructor(cluster: SimulatedCluster, prng: Prng, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#signal = signal;
  }

  /**
   * Resolves after the signal has aborted. Bytes that are still stalled then are lost, so that the cluster comes to
   * rest.
   */
  async run(): Promise<void> {
    const { director, network } = this.#cluster;
    while (!this.#signal.aborted) {
      await this.#visit().catch((error: unknown) => {
        // Faults may fail any visit. The invariants judge what was applied, so only a bug ends the run here.
        if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      });
      // The pause rejects only when the signal aborts, which ends this loop.
      await delay(director, PAUSE_MS, this.#signal).catch(() => undefined);
    }
    for (const name of this.#cluster.names) network.breakConnections(HOST, name);
  }

  async #visit(): Promise<void> {
    const { world, network, endpoints } = this.#cluster;
    const signal = this.#signal;
    const runtime = world.createRuntime();
    const transports = [network.transport(HOST, { runtime })];
    const client = await FlotillaClient.connect({ endpoints, transports, closeTransports: true, runtime, signal });
    const stall = drawLogUniform(this.#prng, ...STALL_MS);
    this.#setLoss({ stallProbability: STALL_PROBABILITY, stall });
    try {
      await client.put('visited', '', { timeoutMs: this.#prng.pick(TIMEOUTS_MS), signal });
    } finally {
      this.#setLoss({});
      await client.close();
    }
  }

  #setLoss(loss: LinkLoss): void {
    for (const name of this.#cluster.names) this.#cluster.network.setLoss(loss, HOST, name);
  }
}
