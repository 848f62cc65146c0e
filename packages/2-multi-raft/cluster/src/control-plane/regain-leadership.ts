import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { ClusterNode } from './cluster-node.js';

/** Attempts to lead again, and the pause between them in ms. Together they outlast an election. */
const ATTEMPTS_MAX = 20;
const PAUSE_MS = 100;

/**
 * Takes a group back if a long run of user code has cost this node its leadership. Otherwise the command would depose
 * each leader in turn, and never take effect. If that fails, the proposal is refused as usual.
 */
export async function regainLeadership(node: ClusterNode, runtime: Runtime, group: number): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      // A deposed leader learns of it only from the others.
      await node.readIndex(group);
      if (node.groupStatus(group).role === 'leader') return;
      await node.transfer(group, node.nodeId);
    } catch (error) {
      if (isFlotillaError(error, 'Shutdown') || isFlotillaError(error, 'GroupNotFound')) return;
      await delay(runtime, PAUSE_MS);
    }
  }
}
