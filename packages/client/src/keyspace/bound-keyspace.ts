import { badArgument, record } from '@flotilla/errors/internal';
import { cursorScope, DIRECTORY_KEYSPACE, encodeCursor } from '@flotilla/kv/internal/protocol';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { Coordination } from '../coordination.js';
import type { BytesLike } from '../data/arguments.js';
import { jsonView } from '../data/json-view.js';
import { type KeySelector, rangeOf } from '../data/key-selector.js';
import type {
  CallOptions,
  CompactTarget,
  DeleteOptions,
  KeyCallOptions,
  RangeOptions,
  TxnSpec,
  WriteOptions,
} from '../data/requests.js';
import type { DeleteResult, RangeResult, TxnResult, WriteResult } from '../data/results.js';
import { TxnBuilder } from '../data/txn-builder.js';
import type { FlotillaClient } from '../flotilla-client.js';
import { exportLines } from '../json-lines/export-lines.js';
import { importLines } from '../json-lines/import-lines.js';
import type { LinesContext } from '../json-lines/lines-api.js';
import { leaseLost } from '../lease/held-lease.js';
import type { Leases } from '../lease/lease-api.js';
import type { Lock, LockCallback, LockOptions } from '../lock/lock-api.js';
import { lockWith } from '../lock/lock-queue.js';
import type { ClientGate } from '../on-behalf.js';
import { LivePairs } from '../presence/live-pairs.js';
import type { ConnectedWatch, WatchOptions } from '../watch/watch-api.js';
import { type Binding, DRY_RUN } from './binding.js';
import { DeferredWatch } from './deferred-watch.js';
import type { Entry } from './directory.js';
import type { Keyspace } from './keyspace-api.js';

export interface KeyspaceParts extends ClientContext {
  readonly client: FlotillaClient;
  readonly coordination: Coordination;
  readonly gate?: ClientGate;
}

const WAITS = { waits: true };
const NOTHING_IF_MISSING = { ifMissing: (): undefined => undefined };

/**
 * Each method says only how the client's method of that name treats a missing keyspace: it creates one, unless it has
 * an `ifMissing`. The type checker asks for a line here when the client gets a new method.
 */
export function boundKeyspace({ client, coordination, runtime, settings }: KeyspaceParts, binding: Binding): Keyspace {
  const { long, outage } = coordination;
  const runTxn = binding.method('txn', (spec: TxnSpec, options?: WriteOptions) => client.txn(spec, options), 1);
  const txn = (spec?: TxnSpec, options?: WriteOptions): TxnBuilder | Promise<TxnResult> =>
    spec === undefined ? new TxnBuilder(runTxn) : runTxn(spec, options);
  // Only taking a lock is repeated after a drop, not its callback.
  const lock = (name: BytesLike, options: LockOptions): Promise<Lock> => client.lock(name, options);
  const takeLock = binding.method('waiting for the lock', lock, 1, () => WAITS);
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
    exportLines: (selector, options) => exportLines(lines(), selector ?? { prefix: '' }, options ?? {}),
    importLines: (source, options) => importLines(lines(), source, options ?? {}),
    watch: (selector, options) => watch(client, binding, selector, options),
    follow: (selector, options) => {
      binding.checkNow(options, () => undefined);
      return new LivePairs({ long, outage, client: keyspace }, selector, options ?? {});
    },
    compact: (target, options) => compact(client, binding, target, options),
    lock: <T>(name: BytesLike, second?: LockOptions | LockCallback<T>, third?: LockCallback<T>) =>
      lockWith((options) => takeLock(name, options), second, third),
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

async function compact(
  client: FlotillaClient,
  binding: Binding,
  target: CompactTarget,
  options: CallOptions | undefined,
): Promise<readonly WriteResult[]> {
  const { keyspace, cursor } = record('target', target);
  if (keyspace !== undefined) throw badArgument('target', 'have no keyspace on client.keyspace(name)', keyspace);
  if (cursor === undefined) return client.compact(target, options);
  const send = ({ keyspace: id = 0, ...call }: KeyCallOptions): Promise<readonly WriteResult[]> =>
    client.compact({ ...target, keyspace: id }, call);
  return binding.call('compact', options, send, { ifMissing: () => [] });
}

function watch(
  client: FlotillaClient,
  binding: Binding,
  selector: KeySelector,
  given: WatchOptions = {},
): ConnectedWatch {
  binding.checkNow(given as KeyCallOptions, (dry) => client.watch(selector, dry));
  const { signal, cursor, ...rest } = given;
  const isFromCreation = cursor === cursorBeforeCreation(selector);
  const { startRevision = 0 } = isFromCreation ? { startRevision: 1 } : given;
  const options = cursor === undefined || isFromCreation ? rest : { ...rest, cursor };
  return new DeferredWatch(signal, binding.rethrowWithName, (opening, use) => {
    const open = async (bound: KeyCallOptions, entry: Entry): Promise<void> => {
      if (entry === DRY_RUN) return;
      // History from before the creation has none of its events, and may be compacted.
      const start = startRevision === 0 ? 0 : Math.max(startRevision, entry.revision + 1);
      await use(client.watch(selector, { ...bound, startRevision: start, signal }));
    };
    return binding.call('the watch', { ...options, signal: opening }, open, WAITS);
  });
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
