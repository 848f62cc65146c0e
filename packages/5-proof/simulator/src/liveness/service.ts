import { isFlotillaError } from '@flotilla/errors';
import { METADATA_GROUP } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { Observer } from '../observation/observation.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { stateDigest } from '../world/observed-state-machine.js';

/** Pause before a refused request is retried (virtual ms). */
const RETRY_MS = 200;

/**
 * Retries until each computer has served a linearizable read of each of its groups, and group 0 has accepted a command.
 * Dropped replicas are skipped. The reads come first, to expose a leader that has committed nothing in its term.
 */
export async function readEveryReplica(cluster: SimulatedCluster, computers: readonly SimulatedNode[]): Promise<void> {
  for (const { running } of computers) {
    for (const { group } of running?.groupStatuses() ?? []) {
      await retryUntilDone(cluster, async () => running?.readIndex(group));
    }
  }
  await proposeMetadata(cluster, computers);
}

/** Proposes a command to group 0 on one of these computers, and retries until it is applied. */
export async function proposeMetadata(cluster: SimulatedCluster, computers: readonly SimulatedNode[]): Promise<void> {
  await retryUntilDone(cluster, async () => computers[0]?.running?.metadata.propose(new Uint8Array(1)));
}

async function retryUntilDone(cluster: SimulatedCluster, request: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await request();
      return;
    } catch (error) {
      if (isFlotillaError(error, 'GroupNotFound')) return;
      if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      await delay(cluster.director, RETRY_MS);
    }
  }
}

/** Emits a state digest for each data replica on these computers, at its applied index. */
export async function digestStates(computers: readonly SimulatedNode[], observer: Observer): Promise<void> {
  for (const { name, life, running } of computers) {
    if (running === undefined) continue;
    const { nodeId } = running;
    for (const { group, appliedIndex } of running.groupStatuses()) {
      if (group === METADATA_GROUP) continue;
      const replica = { node: name, life, nodeId, group };
      const digest = await stateDigest(running.stateMachine(group));
      observer.observe({ kind: 'state', replica, index: appliedIndex, digest });
    }
  }
}
