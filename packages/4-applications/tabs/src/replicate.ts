import type { CallOptions } from '@flotilla/client';
import {
  aborted,
  check,
  checkOptionNames,
  checkOptions,
  DURATION,
  invalidConfig,
  notReady,
  record,
  type Rule,
  shutdown,
  SIGNAL,
} from '@flotilla/errors/internal';
import { type AnyMachine, checkMachine, type Instances, type Member } from '@flotilla/machine/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { onAbort } from '@flotilla/runtime';
import { StoredData } from './stored-data.js';
import { TabHost } from './tab-host.js';
import { TabInstances } from './tab-instances.js';

/** Options for `replicate` in a browser. */
export interface ReplicateOptions<M extends AnyMachine> {
  /** The result of `defineMachine`. */
  readonly machine: M;
  /** Tabs of one origin that give the same name share their state. Each machine needs a name of its own. */
  readonly name: string;
  /** Stops the member, as `stop` does. If it is still starting, `replicate` rejects with Aborted. */
  readonly signal?: AbortSignal;
}

/** A `Member` without the calls that change members, since tabs always have the same three replicas. */
export interface TabMember<M extends AnyMachine>
  extends Instances<M>, Pick<Member<M>, 'node' | 'ready' | 'stop'>, AsyncDisposable {}

const NAME: Rule = {
  must: 'be a string that is not empty',
  holds: (name) => typeof name === 'string' && name !== '',
};

/** What this page runs, by name. */
const hosts = new Map<string, TabHost>();

/**
 * Shares a machine among the tabs of this origin, and stores it in IndexedDB. Three replicas move among the open tabs,
 * so any tab may close at any time. The result's `node` is one that this tab runs now; it throws NotReady if there is
 * none. If a page calls this again with the same name, as after a hot reload, the later machine runs.
 *
 * Rejects with InvalidArgument, InvalidConfig if the browser lacks a feature, or the error of the storage.
 */
export async function replicate<M extends AnyMachine>(options: ReplicateOptions<M>): Promise<TabMember<M>> {
  checkOptionNames(record('options', options), ['machine', 'name', 'signal']);
  checkOptions(options, { signal: SIGNAL });
  const { machine, name, signal } = options;
  checkMachine('machine', machine);
  check('name', name, NAME);
  checkBrowser();
  const abortError = (): Error => aborted('replicate was aborted', { cause: signal?.reason, outcome: 'definite' });
  if (signal?.aborted === true) throw abortError();

  const stopped = new AbortController();
  const stop = async (): Promise<void> => stopped.abort(shutdown('this member has stopped'));
  signal?.addEventListener('abort', () => void stop(), { signal: stopped.signal });
  const host = hostOf(name, machine);
  host.addMember(machine, stopped.signal);
  const instances = new TabInstances(machine, host, stopped.signal);
  try {
    await Promise.race([
      instances.read(async (_instances, _signal, service) => service.client(), undefined),
      new Promise((_, reject) => onAbort(stopped.signal, () => reject(abortError()))),
    ]);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    of: (...given) => instances.of(...given),
    follow: instances.follow.bind(instances),
    remove: (...given) => instances.remove(...given),
    list: instances.list,
    find: instances.find,
    migrateAll: (given) => instances.migrateAll(given),
    listWork: (given) => instances.listWork(given),
    retryWork: (key, id, given) => instances.retryWork(key, id, given),
    dropWork: (key, id, given) => instances.dropWork(key, id, given),
    show: (...given) => instances.show(...given),
    get node() {
      const [node] = stopped.signal.aborted ? [] : host.nodes;
      if (node === undefined) throw notReady('this tab runs no replica at the moment; its calls go to other tabs');
      host.activity.wakeAll();
      return node;
    },
    async ready(given) {
      const wait = (SIGNAL.holds(given) ? { signal: given } : (given ?? {})) as CallOptions;
      checkOptions(wait, { signal: SIGNAL, timeoutMs: DURATION });
      await instances.read(
        async (_instances, signal, service) => (await service.client()).get(headKeyOf(undefined), { ...wait, signal }),
        wait.signal,
      );
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/**
 * Deletes all that is stored under a name, as at a logout. Its members stop in all tabs: their calls and `follow`
 * reject with Shutdown. The next `replicate` starts from the initial state. Waits for a tab that hangs.
 *
 * Rejects with InvalidArgument, InvalidConfig if the browser lacks a feature, or StorageFailed.
 */
export async function destroy(name: string): Promise<void> {
  check('name', name, NAME);
  checkBrowser();
  hosts.get(name)?.dataDeleted();
  await new StoredData(name).destroy();
}

function hostOf(name: string, machine: AnyMachine): TabHost {
  let host = hosts.get(name);
  if (host === undefined) {
    hosts.set(name, (host = new TabHost(name, machine)));
    onAbort(host.closed, () => hosts.delete(name));
  }
  return host;
}

function checkBrowser(): void {
  try {
    checkFeatures();
    new BroadcastChannel('flotilla').close();
  } catch (cause) {
    if (!(cause instanceof DOMException)) throw cause;
    const reason = 'may not store data for this page';
    throw invalidConfig('browser', reason, {
      message: `the browser ${reason}. Allow cookies and site data for it`,
      cause,
    });
  }
}

function checkFeatures(): void {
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
