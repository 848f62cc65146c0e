import { toFlotillaError } from '@flotilla/errors';
import { METADATA_GROUP, type NodeInfo } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import type { PeerEvent } from '../../host/peers/peer-network.js';
import type { Peers } from '../peers.js';
import type { TopologyChange } from '../metadata/cluster-change.js';
import type { MetadataGroup } from '../metadata/metadata-group.js';

/** Options for an `Introduction`. */
export interface IntroductionOptions {
  readonly runtime: Runtime;
  readonly incarnation: string;
  /** What this node advertises. */
  readonly addresses: readonly string[];
  readonly metadata: MetadataGroup;
  readonly peers: Peers;
  readonly onEvent: (event: PeerEvent) => void;
  /** The node stops. */
  readonly signal: AbortSignal;
}

/** Wait before this node tells the cluster about itself again (ms). */
const RETRY_MS = 300;

/**
 * Keeps this node's state and addresses in group 0 up to date.
 *
 * An address belongs to the node that claimed it last. That may have been this very server, started without its disk.
 * This node reclaims the address only if the other is gone. Otherwise the two would compete forever.
 */
export class Introduction {
  readonly #options: IntroductionOptions;
  #running = false;
  #hasClaimed = false;

  constructor(options: IntroductionOptions) {
    this.#options = options;
  }

  /** This node serves, or the cluster changed. */
  async check(): Promise<void> {
    if (this.#running) return;
    this.#running = true;
    const { runtime, metadata, onEvent, signal } = this.#options;
    while (!signal.aborted) {
      const change = this.#due();
      if (change === undefined) break;
      try {
        await metadata.propose({ kind: 'topology', change }, { signal });
      } catch (error) {
        if (signal.aborted) break;
        onEvent({ name: 'rpc.failed', group: METADATA_GROUP, peer: 0, error: toFlotillaError(error).message });
      }
      await delay(runtime, RETRY_MS, signal).catch(() => {
        // The node stops: the loop ends.
      });
    }
    this.#running = false;
  }

  /** The change that group 0 still lacks, if any. */
  #due(): TopologyChange | undefined {
    const { incarnation, addresses, metadata, peers } = this.#options;
    const self = metadata.state.topology.nodes.get(peers.nodeId);
    if (self === undefined) return undefined;
    if (self.addresses.join() !== addresses.join() && this.#mayClaim()) {
      return { kind: 'admit', request: { ...self, addresses }, learnerOf: [] };
    }
    this.#hasClaimed = true;
    return self.state === 'joining' ? { kind: 'activate', node: self.id, incarnation } : undefined;
  }

  #mayClaim(): boolean {
    if (!this.#hasClaimed) return true;
    const { addresses, metadata, peers } = this.#options;
    const isHolder = (other: NodeInfo): boolean =>
      other.id !== peers.nodeId && other.addresses.some((address) => addresses.includes(address));
    return ![...metadata.state.topology.nodes.values()].some((other) => isHolder(other) && peers.isReachable(other.id));
  }
}
