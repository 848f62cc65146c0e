import { toFlotillaError } from '@flotilla/errors/internal';
import { METADATA_GROUP, type NodeInfo } from '@flotilla/routing';
import { isBeingFounded } from '../metadata/being-founded.js';
import type { ControlContext } from '../control/control-context.js';
import type { Step } from '../control/reconcile-loop.js';
import type { TopologyChange } from '../metadata/cluster-change.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import { rejoinEntry } from '../metadata/removed-keys.js';
import { recordOfId } from './spiffe-record.js';

/** Minimum time between two proposals (ms). */
const RETRY_MS = 300;

/** This node, as it should appear in the topology. */
export interface Registration {
  readonly incarnation: string;
  /** The advertised addresses. */
  readonly addresses: readonly string[];
  /** Its SPIFFE id, if peers know it by one. */
  readonly spiffeId?: string | undefined;
  /** Whether it joins again after a removal, and so needs its key. */
  readonly rejoinsAfterRemoval?: boolean | undefined;
  /** Whether this node serves. It registers only then. */
  readonly isReady: () => boolean;
}

/**
 * Keeps this node's state, addresses, SPIFFE id and key mark in group 0 up to date.
 *
 * An address belongs to the node that claimed it last. That may have been this very server, started without its disk.
 * This node reclaims the address only if the other is gone. Otherwise the two would compete forever.
 */
export function registerNode(
  context: ControlContext,
  { incarnation, addresses, spiffeId, rejoinsAfterRemoval = false, isReady }: Registration,
): Step {
  const { runtime, metadata, peers, onEvent, stopping } = context;
  let hasClaimed = false;
  let nextProposalMs = -Infinity;

  function isAddressInUse(): boolean {
    const isHolder = (other: NodeInfo): boolean =>
      other.id !== peers.nodeId && other.addresses.some((address) => addresses.includes(address));
    return [...metadata.state.topology.nodes.values()].some((other) => isHolder(other) && peers.isReachable(other.id));
  }

  function missingChange(): TopologyChange | undefined {
    const self = metadata.state.topology.nodes.get(peers.nodeId);
    if (self === undefined) return undefined;
    if (self.addresses.join() !== addresses.join() && !(hasClaimed && isAddressInUse())) {
      return { kind: 'admit', request: { ...self, addresses }, learnerOf: [] };
    }
    hasClaimed = true;
    const mayActivate = self.state === 'joining' && !isBeingFounded(metadata.state);
    return mayActivate ? { kind: 'activate', node: self.id, incarnation } : undefined;
  }

  function missingEntry(): MetadataEntry | undefined {
    // It comes first, so that the mark is there by the time that the node is active.
    const mark = rejoinEntry(metadata.state, peers.nodeId, rejoinsAfterRemoval);
    if (mark !== undefined) return mark;
    const change = missingChange();
    return change === undefined ? recordOfId(metadata.state, peers.nodeId, spiffeId) : { kind: 'topology', change };
  }

  async function propose(entry: MetadataEntry): Promise<void> {
    try {
      await metadata.propose(entry, { signal: stopping });
    } catch (error) {
      const { message } = toFlotillaError(error);
      if (!stopping.aborted) onEvent({ name: 'rpc.failed', group: METADATA_GROUP, peer: 0, error: message });
    }
    nextProposalMs = runtime.now() + RETRY_MS;
  }

  return (pass) => {
    const entry = isReady() ? missingEntry() : undefined;
    if (entry !== undefined && pass.isDue(nextProposalMs)) pass.start('register', () => propose(entry));
  };
}
