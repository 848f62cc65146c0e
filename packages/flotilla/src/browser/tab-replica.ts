import type { ClusterNode, ClusterNodeConfig } from '@flotilla/cluster';
import { startKvNode } from '@flotilla/kv/endpoint';
import type { AnyMachine } from '@flotilla/machine';
import { groupsOfMachine } from '@flotilla/machine/internal';
import { onAbort } from '@flotilla/runtime';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openLockedStorage } from '@flotilla/storage-browser/internal';
import type { Transport } from '@flotilla/transport';
import { broadcastRendezvous, messagePortTransport } from '@flotilla/transport-message-port';

/** The addresses of the replicas. They stay the same while the replicas move from tab to tab. */
export const ADDRESSES: readonly string[] = ['port://1', 'port://2', 'port://3'];

const CONFIG: Omit<ClusterNodeConfig, 'listen'> = {
  seeds: ADDRESSES,
  // All replicas share one disk and one processor, so more groups would gain nothing.
  numGroups: 1,
  // A short log opens quickly.
  compaction: { entries: 1_000 },
  // While all tabs are hidden, a tick takes a second. An election must therefore need only a few ticks.
  tickMs: 150,
  heartbeatMs: 150,
  electionTimeoutMs: 450,
};

/** A transport to all tabs with this channel. When `closed` aborts, they are told at once, as the page may end then. */
export function tabTransport(channel: string, closed: AbortSignal): Transport {
  // A replica's lock already keeps its address unique, so nothing is gained by waiting for objections to a claim.
  const rendezvous = broadcastRendezvous({ runtime, channel, claimMs: 0, answerMs: 500 });
  onAbort(closed, () => rendezvous.close());
  return messagePortTransport({ runtime, rendezvous, keepAlive: { intervalMs: 500, missedMax: 4 } });
}

/** Options for `runReplica`. */
export interface ReplicaOptions {
  readonly machine: AnyMachine;
  readonly channel: string;
  readonly address: string;
  /** Name of the IndexedDB database. The caller holds its lock. */
  readonly database: string;
  /** The nodes that run in this tab. The replica is in the set while it runs. */
  readonly nodes: Set<ClusterNode>;
}

/**
 * Runs a replica until its lock is lost. That ends it as a crash would, since a closing page can wait for nothing.
 * Rejects if the replica fails.
 */
export async function runReplica(options: ReplicaOptions, lost: AbortSignal): Promise<void> {
  const { machine, channel, address, database, nodes } = options;
  const ended = Promise.withResolvers<void>();
  const lock = { lost: new Promise<void>((resolve) => onAbort(lost, resolve)), release: () => Promise.resolve() };
  const storage = await openLockedStorage({ name: database, runtime }, lock);
  if (lost.aborted) return storage.close();
  const replica = await startKvNode({
    config: { ...CONFIG, listen: [address] },
    groups: groupsOfMachine(machine),
    transports: [tabTransport(channel, lost)],
    storage,
    runtime,
    onEvent: (event) => {
      if (event.name === 'group.stopped' || event.name === 'storage.full') reportProblem(database, event.error);
    },
  });
  const { node } = replica;
  const checkHealth = (): void => {
    if (node.lifecycle.phase === 'failed') ended.resolve(node.whenReady());
  };
  node.watchLifecycle(checkHealth);
  checkHealth();
  nodes.add(node);
  try {
    await Promise.race([lock.lost, ended.promise]);
  } finally {
    nodes.delete(node);
    // Another tab may be waiting for the lock, and the storage is fenced, so nothing waits for the stop.
    replica.stop().catch(() => undefined);
  }
}

/** Shows in the browser's console what a server would log. */
export function reportProblem(database: string, problem: unknown): void {
  console.error('flotilla: replica %s:', database, problem);
}
