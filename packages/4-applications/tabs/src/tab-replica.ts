import type { BasicCalls } from '@flotilla/client/internal';
import { type ClusterNode, type ClusterNodeConfig, markSharedDisk } from '@flotilla/cluster/internal';
import { FlotillaError } from '@flotilla/errors';
import { keyedRequests } from '@flotilla/idempotency/internal';
import { type KvNode, startKvNode } from '@flotilla/kv/endpoint';
import { internalsOf } from '@flotilla/kv/internal/endpoint';
import { type AnyMachine, machinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { delay, onAbort, type Runtime } from '@flotilla/runtime';
import { type DatabaseUse, openLockedStorage } from '@flotilla/storage-browser/internal';
import type { TabActivity } from './tab-activity.js';
import { addressOf, REPLICAS, type TabNetwork, tabTransport } from './tab-channels.js';

const CONFIG: Omit<ClusterNodeConfig, 'listen'> = {
  seeds: REPLICAS.map(addressOf),
  // All replicas share one disk and one processor, so more groups would gain nothing.
  numGroups: 1,
  // While all tabs are hidden, a tick takes a second. An election must therefore need only a few ticks.
  tickMs: 150,
  heartbeatMs: 150,
  electionTimeoutMs: 450,
};

const DATA_GROUP = 1;
const SIZE_CHECK_MS = 500;
const TIMER_CHECK_MS = 1_000;
/** The log of a small state, in bytes. Each page load reads and replays it three times. */
const LOG_BYTES = 65_536;
const COMPACTION = { entries: 1_000, bytes: LOG_BYTES, logPercent: 50 };
/** A snapshot that was discarded could not be sent to another replica. */
const NO_COMPACTION = { entries: Number.MAX_SAFE_INTEGER, bytes: Number.MAX_SAFE_INTEGER };
/** Only `follow` uses old versions, and it reads the state again if they are gone. */
const HISTORY = { versions: 200, bytes: 16_384 };

/** Options for `runReplica`. */
export interface ReplicaOptions extends DatabaseUse {
  readonly machine: AnyMachine;
  readonly network: TabNetwork;
  readonly replica: number;
  /** Name of the IndexedDB database. The caller holds its lock, unless writes are discarded. */
  readonly database: string;
  /** The nodes that run in this tab. The replica is in the set while it runs. */
  readonly nodes?: Set<ClusterNode>;
  /** Without it, the machine's timers do not run. */
  readonly activity?: TabActivity;
  /** The page's client, with which the replica serves calls that have an idempotency key. */
  readonly client?: () => BasicCalls | Promise<BasicCalls>;
}

/**
 * Runs a replica until its lock is lost. That ends it as a crash would, since a closing page can wait for nothing.
 * Rejects if the replica fails.
 */
export async function runReplica(options: ReplicaOptions, lost: AbortSignal): Promise<void> {
  const { machine, network, database, nodes, activity, discardsWrites } = options;
  const { runtime } = network;
  const failure = Promise.withResolvers<unknown>();
  const lock = { lost: new Promise<void>((resolve) => onAbort(lost, resolve)), release: () => Promise.resolve() };
  const log = { kind: 'indexeddb', compactFromBytes: LOG_BYTES } as const;
  const storage = await openLockedStorage({ name: database, runtime, log }, lock, options);
  if (lost.aborted) return storage.close();
  markSharedDisk(storage.catalog);
  const { groups, firstTimerMs } = storesOfMachines(machinesByName({ machine }), {
    runsTimers: activity !== undefined,
    client: options.client,
  });
  const replica = await startKvNode({
    config: {
      ...CONFIG,
      listen: [addressOf(options.replica)],
      compaction: discardsWrites ? NO_COMPACTION : COMPACTION,
    },
    history: HISTORY,
    groups,
    transports: [tabTransport(network, lost)],
    storage,
    runtime,
    onEvent: (event) => {
      if (event.name === 'group.stopped') failure.resolve(groupStopped(event.group, event.error));
      // A server waits for room. A restart drops the entry that does not fit, so that smaller ones can follow.
      if (event.name === 'storage.full') failure.resolve(noRoom(database));
    },
  });
  const { node } = replica;
  if (options.client !== undefined) internalsOf(replica.endpoint).attach({ once: keyedRequests(options.client) });
  const checkHealth = (): void => {
    if (node.lifecycle.phase === 'failed') node.whenReady().catch(failure.resolve);
  };
  node.watchLifecycle(checkHealth);
  checkHealth();
  nodes?.add(node);
  if (discardsWrites === true) internalsOf(replica.endpoint).stopErasing();
  else void snapshotWhenShrunk(replica, runtime, lost);
  if (activity !== undefined) void wakeForTimers(activity, firstTimerMs, lost);
  const error = await Promise.race([lock.lost, failure.promise]);
  nodes?.delete(node);
  // Another tab may be waiting for the lock, and the storage is fenced, so nothing waits for the stop.
  // Its last writes may fail for that reason, and the caller already gets the error that has ended the replica.
  replica.stop().catch(() => undefined);
  if (!lost.aborted) throw error;
}

/**
 * Replaces the snapshot of a state that has halved. A node does that by itself only for megabytes, and after the tabs
 * rest.
 */
async function snapshotWhenShrunk({ node, groups }: KvNode, runtime: Runtime, lost: AbortSignal): Promise<void> {
  // A failed snapshot loses no data. It only leaves the larger one in place until the log has grown.
  const snapshot = (): Promise<unknown> => node.snapshotNow(DATA_GROUP).catch(() => undefined);
  for (let peak = 0; !lost.aborted; await delay(runtime, SIZE_CHECK_MS)) {
    const bytes = groups.machine(DATA_GROUP)?.bytes ?? 0;
    const hasShrunk = 2 * bytes + LOG_BYTES < peak;
    peak = hasShrunk ? bytes : Math.max(peak, bytes);
    if (!hasShrunk) continue;
    // The first call may only join a snapshot of the large state. Otherwise the second one has nothing to write.
    await snapshot();
    await snapshot();
  }
}

/** This loop rests with the tabs, and its last alarm then stays set. */
async function wakeForTimers(activity: TabActivity, firstTimerMs: () => number, lost: AbortSignal): Promise<void> {
  while (!lost.aborted) {
    const alarm = activity.wakeAllAt(firstTimerMs());
    await delay(activity.runtime, TIMER_CHECK_MS);
    alarm.cancel();
  }
}

function groupStopped(group: number, reason: string): FlotillaError {
  const message = `this code cannot use the stored data: ${reason}. Load the code that wrote it, or call destroy(name)`;
  return new FlotillaError('GroupStopped', { message, details: { group, reason } });
}

function noRoom(path: string): FlotillaError {
  return new FlotillaError('StorageFull', { message: `the browser has no space left for ${path}`, details: { path } });
}
