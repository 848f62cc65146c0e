import { checkOptionNames, WHOLE } from '@flotilla/errors';
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN } from '@flotilla/kv/protocol';
import type { KeyValueClient } from './client-face.js';
import {
  badArgument,
  type BytesLike,
  bytesOf,
  check,
  checkOptions,
  FLAG,
  KEY_CALL_RULES,
  type Rules,
} from './data/arguments.js';
import { type KeySelector, rangeOf } from './data/key-selector.js';
import type { CallOptions, KeyCallOptions } from './data/requests.js';
import { momentOf } from './lease/held-lease.js';
import { KeptLeases } from './lease/kept-leases.js';
import { LeaseCalls, type LeaseCallsOptions } from './lease/lease-calls.js';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './lease/lease-face.js';
import { readContenders } from './lock/contenders.js';
import { HeldLock, HeldOffice } from './lock/held-lock.js';
import type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  Lock,
  LockOptions,
  TryLockOptions,
} from './lock/lock-face.js';
import { LockKeys, type QueueKind } from './lock/lock-keys.js';
import { LockQueue, type LockRequest } from './lock/lock-queue.js';
import { observeLeader } from './lock/observed-leader.js';
import { KeptRegistration } from './presence/kept-registration.js';
import { LivePairs } from './presence/live-pairs.js';
import type { LiveView, Registration, RegisterOptions } from './presence/presence-face.js';

/** Time to live of leases if none is given, in ms. */
const TTL_MS_DEFAULT = 10_000;

const RULES: Rules = {
  ...KEY_CALL_RULES,
  ttlMs: {
    must: `be an integer from ${LEASE_TTL_MS_MIN} to ${LEASE_TTL_MS_MAX}`,
    holds: (value) =>
      Number.isSafeInteger(value) && (value as number) >= LEASE_TTL_MS_MIN && (value as number) <= LEASE_TTL_MS_MAX,
  },
  shared: FLAG,
};
const CONTENDERS_RULES: Rules = { ...KEY_CALL_RULES, election: FLAG };
const OPTION_NAMES = [...Object.keys(RULES), 'key', 'value'];

/** Locks, elections and registrations. All of it is built on leases. */
export class Coordination implements Leases {
  readonly #client: KeyValueClient;
  readonly #calls: LeaseCalls;
  readonly #kept: KeptLeases;
  readonly #queue: LockQueue;

  constructor(client: KeyValueClient, parts: LeaseCallsOptions) {
    this.#client = client;
    this.#calls = new LeaseCalls(parts);
    this.#kept = new KeptLeases(this.#calls, parts.runtime);
    this.#queue = new LockQueue({ client, calls: this.#calls, kept: this.#kept });
  }

  // Leases

  async lease(options: LeaseOptions = {}): Promise<Lease> {
    const sent = momentOf(this.#kept.runtime);
    const { id, ttlMs } = await this.grant(options);
    return this.#kept.keep(options.keyspace ?? 0, id, ttlMs, sent);
  }

  async grant(options: LeaseOptions = {}): Promise<{ readonly id: number; readonly ttlMs: number }> {
    checkLeaseOptions(options);
    const { keyspace = 0, ttlMs = TTL_MS_DEFAULT, key } = options;
    if (keyspace === 0 && key === undefined) {
      throw badArgument('key', 'be given in keyspace 0, where a lease belongs to keys of one hash tag', key);
    }
    const id = this.#calls.newId(keyspace, key === undefined ? new Uint8Array(0) : bytesOf(key, 'key'));
    return { id, ttlMs: await this.#calls.grant(keyspace, id, ttlMs, options) };
  }

  async keepAlive(id: number, options: KeyCallOptions = {}): Promise<number> {
    const [ttlMs = 0] = await this.#calls.keepAlive(options.keyspace ?? 0, this.#groupOf(id, options), [id], options);
    return ttlMs;
  }

  async revoke(id: number, options: KeyCallOptions = {}): Promise<void> {
    check('lease', id, WHOLE);
    checkOptions(options, RULES);
    return this.#calls.revoke(options.keyspace ?? 0, id, options);
  }

  async get(id: number, options: KeyCallOptions = {}): Promise<LeaseInfo | undefined> {
    this.#groupOf(id, options);
    const [info] = await this.#calls.list(options.keyspace ?? 0, id, options);
    return info;
  }

  async list(options: KeyCallOptions = {}): Promise<readonly LeaseInfo[]> {
    checkOptions(options, RULES);
    return this.#calls.list(options.keyspace ?? 0, 0, options);
  }

  #groupOf(id: number, options: KeyCallOptions): number {
    checkOptions(options, RULES);
    check('lease', id, WHOLE);
    const group = this.#calls.groupOf(options.keyspace ?? 0, id);
    if (group === undefined) throw badArgument('lease', 'be the id of a lease', id);
    return group;
  }

  // Locks and elections

  async lock(name: BytesLike, options: LockOptions = {}): Promise<Lock> {
    const request = requestOf('lock', name, options);
    return new HeldLock(
      request.keys.name,
      await this.#queue.wait(request, options.timeoutMs ?? Infinity, options.signal),
    );
  }

  async tryLock(name: BytesLike, options: TryLockOptions = {}): Promise<Lock | undefined> {
    const request = requestOf('lock', name, options);
    const place = await this.#queue.tryOnce(request, options);
    return place === undefined ? undefined : new HeldLock(request.keys.name, place);
  }

  async elect(name: BytesLike, options: ElectOptions = {}): Promise<Leadership> {
    const request = requestOf('elect', name, options);
    const place = await this.#queue.wait(request, options.timeoutMs ?? Infinity, options.signal);
    return new HeldOffice(request.keys.name, place, this.#client, request.keyspace);
  }

  observe(name: BytesLike, options: KeyCallOptions = {}): AsyncGenerator<Leader | undefined, void, undefined> {
    const { keys, keyspace } = requestOf('elect', name, options);
    return observeLeader(this.#client, keys, keyspace, options);
  }

  async contenders(name: BytesLike, options: ContendersOptions = {}): Promise<readonly Contender[]> {
    checkOptionNames(options, Object.keys(CONTENDERS_RULES));
    checkOptions(options, CONTENDERS_RULES);
    const { election, ...rules } = options;
    return readContenders(this.#client, new LockKeys(election === true ? 'elect' : 'lock', name), rules);
  }

  // Presence

  async register(key: BytesLike, value: BytesLike, options: RegisterOptions = {}): Promise<Registration> {
    checkLeaseOptions(options);
    const { keyspace = 0, ttlMs = TTL_MS_DEFAULT } = options;
    const parts = { calls: this.#calls, kept: this.#kept, keyspace, key: bytesOf(key, 'key').slice(), ttlMs };
    return KeptRegistration.start(parts, bytesOf(value, 'value').slice(), options);
  }

  follow(
    selector: KeySelector,
    options: Omit<KeyCallOptions, keyof CallOptions> & Pick<CallOptions, 'signal'> = {},
  ): LiveView {
    checkOptions(options, RULES);
    rangeOf(selector);
    return new LivePairs(this.#client, selector, options);
  }

  /** Ends all leases of this client. */
  close(): Promise<void> {
    return this.#kept.close();
  }
}

function requestOf(kind: QueueKind, name: BytesLike, options: LockOptions): LockRequest {
  checkLeaseOptions(options);
  const { keyspace = 0, shared = false, ttlMs = TTL_MS_DEFAULT, value = '' } = options;
  return { keys: new LockKeys(kind, name), keyspace, shared, ttlMs, value: bytesOf(value, 'value') };
}

/** A misspelt `ttlMs` must not silently become the default. */
function checkLeaseOptions(options: unknown): void {
  checkOptionNames(options, OPTION_NAMES);
  checkOptions(options, RULES);
}
