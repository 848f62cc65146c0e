import type { GroupObserver } from '@flotilla/cluster';
import { startKvNode } from '@flotilla/kv/endpoint';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import type { Observation, ReplicaId } from '@flotilla/simulator';
import type { LogEngine } from '@flotilla/storage';
import { openBrowserStorage } from '@flotilla/storage-browser';
import { hubRendezvous, messagePortTransport } from '@flotilla/transport-message-port';
import { CutPorts } from './cut-ports.js';
import type { NodeRequest, NodeReport } from './node-messages.js';

declare const self: {
  onmessage: ((event: { readonly data: NodeRequest }) => void) | null;
  postMessage(report: NodeReport): void;
};

const links = new CutPorts();

/**
 * One node of the cluster. It communicates over message ports, stores its data in IndexedDB, and reports to the page.
 */
async function start(request: Extract<NodeRequest, { kind: 'start' }>): Promise<void> {
  const { name, database, seeds, existingCluster, numGroups, port } = request;
  const storage = await openBrowserStorage({ name: database, runtime });
  let nodeId = 0;
  const replica = (group: number): ReplicaId => ({ node: name, life: 1, nodeId, group });
  const emit = (observation: Observation): void => {
    // Group 0 holds the cluster's own metadata, which is not shown.
    if ('replica' in observation && observation.replica.group === 0) return;
    self.postMessage({ kind: 'observed', observation });
  };
  const observer: GroupObserver = {
    confChangeApplied: (change) => emit({ kind: 'conf-change', replica: replica(change.group), change }),
    messageLeaves: (group, message) => emit({ kind: 'message-leaves', replica: replica(group), message }),
    groupRemoved: (group) => emit({ kind: 'group-dropped', replica: replica(group) }),
  };
  const { node } = await startKvNode({
    config: {
      nodeName: name,
      listen: [`port://${name}`],
      seeds: seeds.map((seed) => `port://${seed}`),
      existingCluster,
      numGroups,
      compaction: { entries: 2_000, bytes: 1_000_000 },
    },
    transports: [
      messagePortTransport({
        runtime,
        rendezvous: links.over(hubRendezvous(port)),
        keepAlive: { intervalMs: 500, missedMax: 4 },
      }),
    ],
    log: async (worker) => observedLog(await storage.log(worker), name, emit),
    snapshots: storage.snapshots,
    catalog: storage.catalog,
    runtime,
    observers: [observer],
    trace: (group, event) => {
      nodeId = event.id;
      emit({ kind: 'trace', replica: replica(group), event });
    },
  });
  const reportMetadata = (): void => {
    const names = new Map([...node.topology().nodes.values()].map(({ id, name: known = '' }) => [id, known]));
    self.postMessage({ kind: 'metadata', groups: node.routing().vshards, names });
  };
  node.watchMetadata(reportMetadata);
  await node.whenReady();
  self.postMessage({ kind: 'ready', nodeId: node.nodeId });
  reportMetadata();
}

/** Wraps the log to report its recovered entries. At start, a core only traces the length of its log. */
function observedLog(engine: LogEngine, node: string, emit: (observation: Observation) => void): LogEngine {
  return {
    durability: engine.durability,
    recover: async () => {
      const groups = await engine.recover();
      emit({ kind: 'recovered', node, life: 1, groups });
      return groups;
    },
    append: (batch) => engine.append(batch),
    stats: () => engine.stats(),
    close: () => engine.close(),
    [Symbol.asyncDispose]: () => engine.close(),
  };
}

self.onmessage = ({ data }) => {
  if (data.kind === 'cut') return links.cut(data.peers);
  start(data).catch((error: unknown) => {
    self.postMessage({ kind: 'failed', error: error instanceof Error ? error.message : String(error) });
  });
};
