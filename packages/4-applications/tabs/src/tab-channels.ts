import { type BasicCalls, connectBasicClient } from '@flotilla/client/internal';
import { onAbort, type Runtime } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { broadcastRendezvous, messagePortTransport, type PortRendezvous } from '@flotilla/transport-message-port';
import { whilePageRuns } from './page-lifecycle.js';

/** The numbers of the replicas. */
export const REPLICAS: readonly number[] = [1, 2, 3];

/** Long enough to replace a tab that hangs, also on a slow device (ms). */
export const CONNECT_TIMEOUT_MS = 60_000;

/** The BroadcastChannel on which clients and replicas meet, and their clock. */
export interface TabNetwork {
  readonly channel: string;
  readonly runtime: Runtime;
}

/** The address of a replica stays the same while it moves from tab to tab. */
export function addressOf(replica: number): string {
  return `port://${replica}`;
}

/**
 * A transport to all tabs. They are told at once when `closed` aborts or the page stops running. The channel is closed
 * meanwhile, because a message would evict the page from the back/forward cache.
 */
export function tabTransport({ channel, runtime }: TabNetwork, closed: AbortSignal): Transport {
  closed.throwIfAborted();
  let current: PortRendezvous;
  whilePageRuns((running) => {
    // A replica's lock already keeps its address unique, so nothing is gained by waiting for objections to a claim.
    current = broadcastRendezvous({ runtime, channel, claimMs: 0, answerMs: 500 });
    onAbort(running, () => current.close());
  }, closed);
  const rendezvous: PortRendezvous = {
    listen: (name, accept) => current.listen(name, accept),
    connect: (name, signal) => current.connect(name, signal),
    close: () => current.close(),
  };
  return messagePortTransport({ runtime, rendezvous, keepAlive: { intervalMs: 500, missedMax: 4 } });
}

/** Connects a client, which lasts until `closed`. */
export async function connectToReplicas(network: TabNetwork, closed: AbortSignal): Promise<BasicCalls> {
  const failed = new AbortController();
  try {
    const options = {
      endpoints: REPLICAS.map(addressOf),
      transports: [tabTransport(network, AbortSignal.any([closed, failed.signal]))],
      closeTransports: true,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      signal: closed,
      runtime: network.runtime,
    };
    return await connectBasicClient(options, closed);
  } catch (error) {
    failed.abort();
    throw error;
  }
}
