import { isBytes } from '@flotilla/errors/internal';
import type { AdminClient } from '../admin/admin-api.js';
import { adminOf } from '../admin/flotilla-admin.js';
import type { KeyValueClient } from '../client-api.js';
import { compact } from '../data/compaction.js';
import { type BytesLike, losslessText } from '../data/arguments.js';
import { type JsonView, jsonView } from '../data/json-view.js';
import type { KeySelector } from '../data/key-selector.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import type { CallOptions, CompactTarget, KeyCallOptions } from '../data/requests.js';
import type { WriteResult } from '../data/results.js';
import type { StandardSchema } from '../data/standard-schema.js';
import { type Change, type UpdateOptions, Updates } from '../data/update.js';
import { exportLines } from '../json-lines/export-lines.js';
import { importLines } from '../json-lines/import-lines.js';
import { importTarget } from '../json-lines/import-target.js';
import type { ExportLinesOptions, ImportCounts, ImportLinesOptions, LinesContext } from '../json-lines/lines-api.js';
import type { ImportSource } from '../json-lines/read-source.js';
import { keptLease, leasesIn } from '../lease/client-leases.js';
import type { Lease, LeaseOptions, Leases } from '../lease/lease-api.js';
import { HeldLeadership, HeldLock } from '../lock/held-lock.js';
import type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  LockCallback,
  LockNamesOptions,
  LockOptions,
  TryLockOptions,
} from '../lock/lock-api.js';
import { LockQueue, lockRequestOf } from '../lock/lock-queue.js';
import type { Lock } from '../lock/lock.js';
import { observeLeader, OBSERVING, readContenders, readLockNames } from '../lock/queue-readers.js';
import { KeptRegistration, type RegisterOptions, type Registration } from '../presence/kept-registration.js';
import { BasicClient, coreOf } from './basic-client.js';
import type { Scope } from './scope.js';

/**
 * A client that is bound to one named keyspace. All its keys are in one group, so a transaction can use any of them,
 * and an atomic range costs nothing. Its calls take no `keyspace` option.
 *
 * A `FlotillaClient` fits wherever a `Keyspace` is expected, and a `Keyspace` wherever a `KeyValueClient` is.
 */
export interface Keyspace extends Omit<ScopedClient, 'core'> {}

/** The calls on keys, locks and leases, in the scope of a core. */
export class ScopedClient extends BasicClient implements KeyValueClient {
  #leases: Leases | undefined;

  /** The calls of operators: status, members, token keys and revocations. */
  get admin(): AdminClient {
    return adminOf(this.core.services.parts.admin);
  }

  /**
   * Reads a key, and writes the result of `change` unless the key was written in between; then it tries again. Keeps
   * the key's expiry or lease. Resolves to the pair that is stored. Rejects with Conflict after `attemptsMax` attempts
   * (default 100), with what `change` throws, or as `put` does.
   *
   * @example
   * await db.update('title', (pair) => pair?.text().toUpperCase());
   */
  update(key: BytesLike, change: Change, options?: UpdateOptions): Promise<KeyValuePair | undefined> {
    return this.core.services.shared(Updates).run(this.core, key, change, options);
  }

  /**
   * A view that reads and writes values as JSON. A schema, such as one of Zod, validates each write and read.
   *
   * @example
   * const user = await db.json<{ name: string }>().get('user/7');
   */
  json<T = unknown, Input = T>(schema?: StandardSchema<Input, T>): JsonView<T, Input> {
    return jsonView(this, schema, this.core.scope.keyspace);
  }

  /** Drops history, so that reads and watches of older revisions fail. Servers also do this by themselves. */
  compact(target: CompactTarget, options?: CallOptions): Promise<readonly WriteResult[]> {
    return compact(this.core, target, options);
  }

  /** Reads keys as JSON lines, each with its line break. Keys with a lease are left out. */
  exportLines(
    selector: KeySelector = { prefix: '' },
    options: ExportLinesOptions = {},
  ): AsyncGenerator<string, void, undefined> {
    return exportLines(this.#linesContext, selector, options);
  }

  /**
   * Writes the keys of JSON lines, or of etcd's JSON output. A source that can be read twice is checked whole first. If
   * the call fails after a part, its outcome is `unknown`, and the error says how far it came.
   */
  importLines(source: ImportSource, options: ImportLinesOptions = {}): Promise<ImportCounts> {
    return importLines(this.#linesContext, source, options);
  }

  get #linesContext(): LinesContext {
    const { services, scope } = this.core;
    const open = (keyspace: string | number): Keyspace => inScope(this, { keyspace });
    const store = typeof scope.keyspace === 'string' ? importTarget(this.core, scope.keyspace, open) : this;
    const named: LinesContext['named'] = {
      open: (name) => importTarget(this.core, name, open),
      list: (call) => services.named.names(call),
    };
    const { runtime, settings } = services.parts;
    const reachesAll = (scope.keyspace ?? 0) === 0 && scope.principal === undefined;
    return {
      store,
      leaseCalls: services.coordination.calls,
      keyspace: scope.keyspace,
      runtime,
      limits: settings.limits,
      named: reachesAll ? named : undefined,
    };
  }

  /**
   * Waits for a lock and takes it, first come, first served. It is held until `release`, or the end of an `await
   * using`. If this process dies, it is free after `ttlMs` (default 10 s). Its `signal` aborts when it is lost. Rejects
   * with Timeout after `timeoutMs` (default: none), or as `put` does.
   */
  lock(name: BytesLike, options?: LockOptions): Promise<Lock>;
  /**
   * Runs a callback under a lock, and releases the lock however the callback ends. Resolves to its result. Rejects
   * with LeaseExpired if the lock was lost while the callback ran.
   *
   * @example
   * await db.lock('report', (lock) => db.put('report/title', 'draft', { lock }));
   */
  lock<T>(name: BytesLike, callback: LockCallback<T>): Promise<T>;
  /** Runs a callback under a lock that is taken with these options. */
  lock<T>(name: BytesLike, options: LockOptions | undefined, callback: LockCallback<T>): Promise<T>;
  lock<T>(name: BytesLike, second?: LockOptions | LockCallback<T>, third?: LockCallback<T>): Promise<Lock | T> {
    return this.#locks.lock(this.core, name, second, third);
  }

  get #locks(): LockQueue {
    return this.core.services.shared(LockQueue);
  }

  /** Takes a lock if it is free now; else resolves to undefined. */
  async tryLock(name: BytesLike, options: TryLockOptions = {}): Promise<Lock | undefined> {
    const entry = await this.#locks.tryOnce(this.core, name, options);
    return entry === undefined ? undefined : new HeldLock(entry);
  }

  /** Campaigns, and resolves when this client is the leader. Rejects as `lock` does. */
  async elect(name: BytesLike, options: ElectOptions = {}): Promise<Leadership> {
    const { client } = this.core.services.coordination;
    return new HeldLeadership(await this.#locks.wait(this.core, 'elect', name, options), client);
  }

  /** Yields the leader of an election, and each successor; undefined while there is none. */
  observe(name: BytesLike, options: KeyCallOptions = {}): AsyncIterable<Leader | undefined> {
    const { keys } = lockRequestOf('elect', name, options);
    return this.core.iterate({
      name: OBSERVING,
      options,
      waits: true,
      open: (scoped) => observeLeader(this.core.services.coordination, keys, scoped),
    });
  }

  /** Reads who holds a lock or leads an election, and who waits, in order of arrival. */
  contenders(name: BytesLike, options: ContendersOptions = {}): Promise<readonly Contender[]> {
    return readContenders(this, name, options);
  }

  /**
   * Yields the names of the locks that are held. Like `scan`, it may read the groups at different moments.
   *
   * @example
   * for await (const name of db.lockNames({ prefix: 'job/' })) console.log(name, await db.contenders(name));
   */
  lockNames(options: LockNamesOptions = {}): AsyncGenerator<string, void, undefined> {
    const own = isBytes(options?.prefix) ? { ...options, prefix: new Uint8Array(options.prefix) } : options;
    return textsOf(readLockNames(this, own));
  }

  /** Writes a key that exists as long as this client is alive and connected, such as the address of a service. */
  register(key: BytesLike, value: BytesLike, options: RegisterOptions = {}): Promise<Registration> {
    return KeptRegistration.start(this.core, key, value, options);
  }

  /** Grants a lease and keeps it alive. Keys that are put with `{ lease: lease.id }` are deleted when it ends. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return keptLease(this.core, this.core.services.coordination, options);
  }

  /** Leases by their id. */
  get leases(): Leases {
    return (this.#leases ??= leasesIn(this.core, this.core.services.coordination.calls));
  }

  /** A keyspace needs no closing, and this leaves its client open. Calls, watches and locks end with that client. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A view of a client in another scope. @throws {FlotillaError} InvalidArgument */
export function inScope(client: Keyspace, scope: Scope): Keyspace {
  return new ScopedClient(coreOf(client).with(scope));
}

/** Cheaper than `keyspaces.list`, which counts all keys. */
export function keyspaceNames(client: Keyspace, call: CallOptions = {}): Promise<string[]> {
  return coreOf(client).services.named.names(call);
}

async function* textsOf(names: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  for await (const name of names) yield losslessText(name);
}
