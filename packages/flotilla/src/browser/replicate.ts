import { FlotillaClient } from '@flotilla/client';
import type { ClusterNode } from '@flotilla/cluster';
import type { Rule } from '@flotilla/errors';
import { check, checkOptionNames, invalidConfig, notReady, record } from '@flotilla/errors/internal';
import type { AnyMachine, Instances, Member } from '@flotilla/machine';
import { checkMachine, headKeyOf, instancesOf } from '@flotilla/machine/internal';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { browserStorageError, lockName } from '@flotilla/storage-browser/internal';
import { whilePageRuns } from './page-lifecycle.js';
import { type SharedLock, shareLocks } from './shared-locks.js';
import { ADDRESSES, reportProblem, runReplica, tabTransport } from './tab-replica.js';

/** Options for `replicate` in a browser. */
export interface ReplicateOptions<M extends AnyMachine> {
  /** The result of `defineMachine`. */
  readonly machine: M;
  /** Tabs of one origin that give the same name share their state. Each machine needs a name of its own. */
  readonly name: string;
}

/** A `Member` without the calls that change members, since tabs always have the same three replicas. */
export interface TabMember<M extends AnyMachine>
  extends Instances<M>, Pick<Member<M>, 'node' | 'ready' | 'stop'>, AsyncDisposable {}

const NAME: Rule = {
  must: 'be a string that is not empty',
  holds: (name) => typeof name === 'string' && name !== '',
};
/** Long enough to replace a tab that hangs, also on a slow device (ms). */
const CONNECT_TIMEOUT_MS = 60_000;

/**
 * Shares a machine among the tabs of this origin, and stores it in IndexedDB. Three replicas move among the open tabs,
 * so any tab may close at any time. The result's `node` is one that this tab runs now; it throws NotReady if there is
 * none.
 *
 * Rejects with InvalidArgument, InvalidConfig if the browser lacks a feature, or the error of the storage.
 */
export async function replicate<M extends AnyMachine>(options: ReplicateOptions<M>): Promise<TabMember<M>> {
  checkOptionNames(record('options', options), ['machine', 'name']);
  const { machine, name } = options;
  checkMachine('machine', machine);
  check('name', name, NAME);
  checkBrowser();

  const stopped = new AbortController();
  const nodes = new Set<ClusterNode>();
  const channel = `flotilla/${name}/ports`;
  const client = await Promise.race([
    shareReplicas(options, channel, nodes, stopped.signal),
    FlotillaClient.connect({
      endpoints: ADDRESSES,
      transports: [tabTransport(channel, stopped.signal)],
      closeTransports: true,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      signal: stopped.signal,
      runtime,
    }),
  ]).catch((error: unknown) => {
    stopped.abort();
    throw error;
  });

  const stop = (): Promise<void> => client.close().finally(() => stopped.abort());
  return {
    ...instancesOf(machine, client, () => [...nodes][0]?.nodeId ?? 0),
    get node() {
      const [node] = nodes;
      if (node === undefined) throw notReady('this tab runs no replica at the moment; its calls go to other tabs');
      return node;
    },
    async ready(signal) {
      await client.get(headKeyOf(undefined), signal === undefined ? {} : { signal });
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/** Runs this tab's share of the replicas until `stopped`. Rejects once a majority of them has failed here. */
function shareReplicas(
  { machine, name }: ReplicateOptions<AnyMachine>,
  channel: string,
  nodes: Set<ClusterNode>,
  stopped: AbortSignal,
): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>();
  const failed = new Set<string>();
  const locks = ADDRESSES.map((address, at): SharedLock => {
    const database = `flotilla/${name}/${at + 1}`;
    return {
      name: lockName(database),
      use: (lost) => runReplica({ machine, channel, address, database, nodes }, lost),
      onFailure(error) {
        reportProblem(database, error);
        if (failed.add(database).size > ADDRESSES.length / 2) reject(browserStorageError('open', database, error));
      },
    };
  });
  const rank = rankOf(machine);
  whilePageRuns((awake) => shareLocks({ channel: `flotilla/${name}/locks`, locks, rank, runtime }, awake), stopped);
  return promise;
}

/** Newer code ranks higher: it has a higher version, or the same version with more commands and queries. */
function rankOf({ version, commands, queries }: AnyMachine): number {
  return version * 1_000_000 + Object.keys(commands).length + Object.keys(queries).length;
}

function checkBrowser(): void {
  const features = {
    IndexedDB: globalThis.indexedDB,
    BroadcastChannel: globalThis.BroadcastChannel,
    'Web Locks': globalThis.navigator?.locks,
    'AbortSignal.any': AbortSignal.any,
    'Promise.withResolvers': Promise.withResolvers,
  };
  const missing = Object.entries(features).flatMap(([feature, value]) => (value === undefined ? [feature] : []));
  if (missing.length === 0) return;
  const advice =
    globalThis.isSecureContext === false
      ? 'Serve the page over https, or from localhost'
      : "Use a current browser; on Node and Deno, import replicate from 'flotilla'";
  const reason = `needs ${missing.join(' and ')}, which this environment lacks`;
  throw invalidConfig('browser', reason, { message: `flotilla/browser ${reason}. ${advice}` });
}
