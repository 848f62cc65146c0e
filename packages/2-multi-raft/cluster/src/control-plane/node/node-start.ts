import { check, FUNCTION, invalidConfig, LIST, record } from '@flotilla/errors/internal';
import { canonicalAddress } from '@flotilla/routing/internal';
import { checkLoneSeed } from '../bootstrap/founding-decision.js';
import { finishStaged, NodeCatalog, type NodeRecord } from '../bootstrap/node-catalog.js';
import { checkClusterConfig, type CheckedClusterConfig } from '../config/cluster-config.js';
import { NodeLifecycle } from './node-lifecycle.js';
import { type ClusterNodeOptions, resolveNodeOptions } from './node-options.js';

/** Validates the options against the data folder, and opens the node. A failed start closes what it was given. */
export async function startNode(options: ClusterNodeOptions): Promise<NodeLifecycle> {
  record('options', options);
  const parts = resolveNodeOptions(options);
  let lifecycle: NodeLifecycle | undefined;
  try {
    check('transports', options.transports, LIST);
    check('stateMachine', options.stateMachine, FUNCTION);
    const config = checkClusterConfig(options.config, canonicalAddress);
    const catalog = new NodeCatalog(parts.catalog);
    const stored = await finishStaged(catalog, parts.snapshots, await catalog.load());
    checkIdentity(config, stored);
    if (stored.clusterId === undefined) checkLoneSeed(config);
    lifecycle = new NodeLifecycle(parts, config, catalog, stored);
    await lifecycle.open();
  } catch (error) {
    // Report the start error, not errors of the cleanup.
    await Promise.allSettled([lifecycle === undefined ? parts.close() : lifecycle.stop()]);
    throw error;
  }
  void lifecycle.run();
  return lifecycle;
}

function checkIdentity({ nodeId, forceBootstrap, seeds }: CheckedClusterConfig, stored: NodeRecord): void {
  if (nodeId !== undefined && stored.nodeId !== 0 && nodeId !== stored.nodeId) {
    const reason = `is ${nodeId}, and the data folder belongs to node ${stored.nodeId}`;
    throw invalidConfig('nodeId', reason, { message: `nodeId ${reason}` });
  }
  if (stored.clusterId === undefined && stored.groups.length > 0) {
    throw invalidConfig(
      'storage',
      'the folder belongs to a RaftNode or MultiRaft, whose groups a ClusterNode would delete. ' +
        'It holds a machine over bytes: start it as before, or give this node another folder',
    );
  }
  if (forceBootstrap && seeds.length === 0 && stored.clusterId === undefined) {
    const reason = 'needs the own address among the seeds';
    throw invalidConfig('forceBootstrap', reason, { message: `forceBootstrap ${reason}` });
  }
}
