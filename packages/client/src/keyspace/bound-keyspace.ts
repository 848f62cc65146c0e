import { badArgument, record } from '@flotilla/errors/internal';
import { cursorScope, DIRECTORY_KEYSPACE, encodeCursor } from '@flotilla/kv/internal/protocol';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { Coordination } from '../coordination.js';
import { jsonView } from '../data/json-view.js';
import { type KeySelector, rangeOf } from '../data/key-selector.js';
import type { DeleteOptions, RangeOptions, TxnSpec, WriteOptions } from '../data/requests.js';
import type { DeleteResult, RangeResult, TxnResult } from '../data/results.js';
import { TxnBuilder } from '../data/txn-builder.js';
import type { FlotillaClient } from '../flotilla-client.js';
import { exportLines } from '../json-lines/export-lines.js';
import { importLines } from '../json-lines/import-lines.js';
import type { LinesContext } from '../json-lines/lines-api.js';
import { leaseLost } from '../lease/held-lease.js';
import type { Leases } from '../lease/lease-api.js';
import type { LockCallback, LockOptions } from '../lock/lock-api.js';
import { lockWith } from '../lock/lock-queue.js';
import { LivePairs } from '../presence/live-pairs.js';
import type { ConnectedWatch, WatchOptions } from '../watch/watch-api.js';
import type { Binding } from './binding.js';
import { DeferredWatch } from './deferred-watch.js';
import type { Keyspace } from './keyspace-api.js';

export interface KeyspaceParts extends ClientContext {
  readonly client: FlotillaClient;
  readonly coordination: Coordination;
}

const WAITS = { waits: true };
const NOTHING_IF_MISSING = { ifMissing: (): undefined => undefined };

/**
 * Each method says only how the client's method of that name treats a missing keyspace: it creates one, unless it has
 * an `ifMissing`. The type checker asks for a line here when the client gets a new method.
 */
export function boundKeyspace({ client, coordination, runtime, settings }: KeyspaceParts, binding: Binding): Keyspace {
  const runTxn = binding.method('txn', (spec: TxnSpec, options?: WriteOptions) => client.txn(spec, options), 1);
  const txn = (spec?: TxnSpec, options?: WriteOptions): TxnBuilder | Promise<TxnResult> =>
    spec === undefined ? new TxnBuilder(runTxn) : runTxn(spec, options);
  const takeLock = binding.method('waiting for the lock', client.lock.bind(client), 1, () => WAITS);
  const lines = (): LinesContext => ({ store: keyspace, runtime, limits: settings.limits, named: undefined });
  const keyspace: Keyspace = {
    admin: client.admin,
    put: binding.method('put', client.put.bind(client), 2),
    add: binding.method('add', client.add.bind(client), 2),
    min: binding.method('min', client.min.bind(client), 2),
    max: binding.method('max', client.max.bind(client), 2),
    update: binding.method('update', client.update.bind(client), 2),
    txn: txn as Keyspace['txn'],
    expire: binding.method('expire', client.expire.bind(client), 2, () => ({ ifMissing: () => false })),
    delete: binding.method('delete', client.delete.bind(client), 1, (_, options) => ({
      ifMissing: () => nothingDeleted(options),
    })),
    get: binding.method('get', client.get.bind(client), 1, () => NOTHING_IF_MISSING),
    range: binding.method('range', client.range.bind(client), 1, (selector, options) => ({
      ifMissing: () => emptyRange(selector, options),
    })),
    scan: (selector, options) =>
      binding.iterate('scan', options, (bound) => client.scan(selector, bound), NOTHING_IF_MISSING),
    json: (schema) => jsonView(keyspace, schema),
    exportLines: (selector = { prefix: '' }, options = {}) => exportLines(lines(), selector, options),
    importLines: (source, options = {}) => importLines(lines(), source, options),
    watch: (selector, options) => watch(client, binding, selector, options),
    follow: (selector, options = {}) => {
      binding.checkNow(options, () => undefined);
      return new LivePairs(
        { long: coordination.long, outage: coordination.outage, client: keyspace },
        selector,
        options,
      );
    },
    compact: async (target, options) => {
      const { keyspace: other, cursor } = record('target', target);
      if (other !== undefined) throw badArgument('target', 'name a group or a cursor, on client.keyspace(name)', other);
      if (cursor === undefined) return client.compact(target, options);
      return binding.call(
        'compact',
        options,
        ({ keyspace: _, ...call }, { id }) => client.compact({ ...target, keyspace: id }, call),
        {
          ifMissing: () => [],
        },
      );
    },
    lock: <T>(name: Parameters<typeof takeLock>[0], second?: LockOptions | LockCallback<T>, third?: LockCallback<T>) =>
      lockWith((options) => (takeLock as FlotillaClient['lock'])(name, options), second, third),
    tryLock: binding.method('trying the lock', client.tryLock.bind(client), 1),
    elect: binding.method('waiting for the lock', client.elect.bind(client), 1, () => WAITS),
    observe: (name, options) =>
      binding.iterate('observing the election', options, (bound) => client.observe(name, bound), WAITS),
    contenders: binding.method('contenders', client.contenders.bind(client), 1, () => ({ ifMissing: () => [] })),
    register: binding.method('registering', client.register.bind(client), 2),
    lease: binding.method('granting a lease', client.lease.bind(client), 0),
    leases: boundLeases(client.leases, binding),
    close: () => Promise.resolve(),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
  return keyspace;
}

function boundLeases(leases: Leases, binding: Binding): Leases {
  return {
    grant: binding.method('granting a lease', leases.grant.bind(leases), 0),
    keepAlive: binding.method('keeping a lease alive', leases.keepAlive.bind(leases), 1, () => ({
      ifMissing: () => 0,
    })),
    revoke: binding.method('revoking a lease', leases.revoke.bind(leases), 1, (id) => ({
      ifMissing: () => {
        throw leaseLost(id, 'its keyspace was dropped, or never existed');
      },
    })),
    get: binding.method('reading a lease', leases.get.bind(leases), 1, () => NOTHING_IF_MISSING),
    list: binding.method('listing leases', leases.list.bind(leases), 0, () => ({ ifMissing: () => [] })),
  };
}

function watch(
  client: FlotillaClient,
  binding: Binding,
  selector: KeySelector,
  given: WatchOptions | undefined,
): ConnectedWatch {
  const { signal, ...options } = given ?? {};
  binding.checkNow(given as RangeOptions | undefined, (dry) => client.watch(selector, dry));
  const { cursor, ...fromCreation } = options;
  const own = cursor === cursorBeforeCreation(selector) ? { ...fromCreation, startRevision: 1 } : options;
  return new DeferredWatch(signal, (opening, use) =>
    binding.call(
      'the watch',
      { ...own, signal: opening },
      async (bound, { id, revision }) => {
        // History from before the creation has none of its events, and may be compacted.
        const start =
          (own.startRevision ?? 0) === 0 ? {} : { startRevision: Math.max(own.startRevision ?? 0, revision + 1) };
        if (id !== DIRECTORY_KEYSPACE) await use(client.watch(selector, { ...bound, ...start, signal }));
      },
      WAITS,
    ),
  );
}

/** The cursor of a range that found no keyspace. A watch from it gets all events since the creation. */
function cursorBeforeCreation(selector: KeySelector): string {
  const { key, end } = rangeOf(selector);
  return encodeCursor({ scope: cursorScope(DIRECTORY_KEYSPACE, key, end), positions: [], after: undefined });
}

function emptyRange(selector: KeySelector, { countOnly, sortTarget = 'key' }: RangeOptions = {}): RangeResult {
  const cursor = countOnly !== true && sortTarget === 'key' ? cursorBeforeCreation(selector) : undefined;
  return { kvs: [], count: 0, more: false, cursor, revisions: [] };
}

function nothingDeleted(options: DeleteOptions = {}): DeleteResult {
  const condition = 'ifUnchanged' in options ? { succeeded: (options.ifUnchanged ?? 0) === 0 } : {};
  return { deleted: 0, prevKvs: [], writes: [], ...condition };
}
