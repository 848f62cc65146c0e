import type { FlotillaError } from '@flotilla/errors';
import { checkOptionNames, WHOLE } from '@flotilla/errors/internal';
import { groupOfKeyspace, LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN } from '@flotilla/kv/internal/protocol';
import { vshardOfKey } from '@flotilla/routing';
import type { KeyValueClient } from './client-api.js';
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
import { checkCall, FOLLOW_RULES, LEASE_CALL_RULES } from './data/option-rules.js';
import type { KeyCallOptions } from './data/requests.js';
import { type Grant, KeptLeases, type LeaseRequest } from './lease/kept-leases.js';
import { LeaseCalls, type LeaseCallsOptions } from './lease/lease-calls.js';
import type { Lease, LeaseInfo, LeaseOptions, Leases } from './lease/lease-api.js';
import { HeldLock, HeldLeadership } from './lock/held-lock.js';
import type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  Lock,
  LockOptions,
  TryLockOptions,
} from './lock/lock-api.js';
import { LockKeys, type QueueKind } from './lock/lock-keys.js';
import { LockQueue, type LockQueueOptions, type LockRequest } from './lock/lock-queue.js';
import { observeLeader, readContenders } from './lock/queue-readers.js';
import { KeptRegistration, type RegisterOptions, type Registration } from './presence/kept-registration.js';
import { LivePairs, type LiveView, type ObserverParts } from './presence/live-pairs.js';
import { LongCalls } from './request/long-calls.js';
import { KeyDeletions } from './watch/key-deletions.js';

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

export interface CoordinationOptions extends LeaseCallsOptions {
  readonly requestTimeoutMs: number;
  /** Why requests for a group, or for any, are being retried. */
  readonly waitingFor: (group?: number) => FlotillaError | undefined;
}

/** Locks, elections and registrations. All of it is built on leases. */
export class Coordination implements Leases {
  readonly #parts: LockQueueOptions & ObserverParts;
  readonly #calls: LeaseCalls;
  readonly #queue: LockQueue;

  constructor(client: KeyValueClient, options: CoordinationOptions) {
    const { view, waitingFor } = options;
    const calls = new LeaseCalls(options);
    const long = new LongCalls(options);
    const deletions = new KeyDeletions({ ...options, calls, long });
    const kept = new KeptLeases({
      ...options,
      calls,
      long,
      renewed: () => deletions.followLeaders(),
      mayHaveQuorum: () => view.probe() && waitingFor()?.code !== 'QuorumLost',
    });
    const outage = (keyspace: number, key?: Uint8Array): FlotillaError | undefined => {
      const group = groupOfKeyspace(keyspace) ?? (key && view.groupOf(vshardOfKey(key)));
      return waitingFor(group) ?? deletions.waitingFor(group);
    };
    this.#parts = { client, calls, long, kept, deletions, outage };
    this.#calls = calls;
    this.#queue = new LockQueue(this.#parts);
  }

  /** Why a lock or registration cannot watch its key. */
  get waitingFor(): FlotillaError | undefined {
    return this.#parts.deletions.waitingFor();
  }

  // Leases

  async lease(options: LeaseOptions = {}): Promise<Lease> {
    const { long, kept } = this.#parts;
    const request = leaseRequestOf(options);
    const granted = await long.withinTimeout('granting a lease', options, (call) =>
      kept.grant(request, call, (grant) => ({ compares: [], success: [grant], failure: [] })),
    );
    return (granted as Grant).lease;
  }

  async grant(options: LeaseOptions = {}): Promise<{ readonly id: number; readonly ttlMs: number }> {
    const { keyspace, key, ttlMs } = leaseRequestOf(options);
    const id = this.#calls.newId(keyspace, key);
    return { id, ttlMs: await this.#calls.grant(keyspace, id, ttlMs, options) };
  }

  async keepAlive(id: number, options: KeyCallOptions = {}): Promise<number> {
    this.#checkId(id, options);
    return (await this.#calls.keepAlive(options.keyspace ?? 0, [id], options)).ttlMs[0] ?? 0;
  }

  async revoke(id: number, options: KeyCallOptions = {}): Promise<void> {
    check('lease', id, WHOLE);
    checkCall(options, LEASE_CALL_RULES);
    return this.#calls.revoke(options.keyspace ?? 0, id, options);
  }

  async get(id: number, options: KeyCallOptions = {}): Promise<LeaseInfo | undefined> {
    this.#checkId(id, options);
    const [info] = await this.#calls.list(options.keyspace ?? 0, id, options);
    return info;
  }

  async list(options: KeyCallOptions = {}): Promise<readonly LeaseInfo[]> {
    checkCall(options, LEASE_CALL_RULES);
    return this.#calls.list(options.keyspace ?? 0, 0, options);
  }

  #checkId(id: number, options: KeyCallOptions): void {
    checkCall(options, LEASE_CALL_RULES);
    check('lease', id, WHOLE);
    if (this.#calls.groupOf(options.keyspace ?? 0, id) === undefined)
      throw badArgument('lease', 'be the id of a lease', id);
  }

  // Locks and elections

  async lock(name: BytesLike, options: LockOptions = {}): Promise<Lock> {
    const request = requestOf('lock', name, options);
    return new HeldLock(request.keys.name, await this.#queue.wait(request, options));
  }

  async tryLock(name: BytesLike, options: TryLockOptions = {}): Promise<Lock | undefined> {
    const request = requestOf('lock', name, options);
    const entry = await this.#queue.tryOnce(request, options);
    return entry === undefined ? undefined : new HeldLock(request.keys.name, entry);
  }

  async elect(name: BytesLike, options: ElectOptions = {}): Promise<Leadership> {
    const request = requestOf('elect', name, options);
    const entry = await this.#queue.wait(request, options);
    return new HeldLeadership(request.keys.name, entry, this.#parts.client, request.keyspace);
  }

  observe(name: BytesLike, options: KeyCallOptions = {}): AsyncGenerator<Leader | undefined, void, undefined> {
    return observeLeader(this.#parts, requestOf('elect', name, options).keys, options);
  }

  async contenders(name: BytesLike, options: ContendersOptions = {}): Promise<readonly Contender[]> {
    checkOptionNames(options, Object.keys(CONTENDERS_RULES));
    checkOptions(options, CONTENDERS_RULES);
    const { election, ...call } = options;
    return readContenders(this.#parts.client, new LockKeys(election === true ? 'elect' : 'lock', name), call);
  }

  // Presence

  async register(key: BytesLike, value: BytesLike, options: RegisterOptions = {}): Promise<Registration> {
    checkLeaseOptions('register', options);
    const { keyspace = 0, ttlMs = TTL_MS_DEFAULT } = options;
    const request = { keyspace, key: bytesOf(key, 'key').slice(), ttlMs };
    return KeptRegistration.start(this.#parts, request, bytesOf(value, 'value').slice(), options);
  }

  follow(selector: KeySelector, options: KeyCallOptions = {}): LiveView {
    checkCall(options, FOLLOW_RULES);
    rangeOf(selector);
    return new LivePairs(this.#parts, selector, options);
  }

  /** The cluster was restored or recovered. It may have lost any lease, and given any lock to another client. */
  clusterReplaced(): void {
    this.#parts.kept.loseAll('the cluster was restored or recovered');
  }

  /** Ends all waits, loops and leases of this client. */
  close(): Promise<void> {
    this.#parts.long.close();
    return this.#parts.kept.close();
  }
}

function leaseRequestOf(options: LeaseOptions): LeaseRequest {
  checkLeaseOptions('a lease', options, 'key');
  const { keyspace = 0, ttlMs = TTL_MS_DEFAULT, key } = options;
  if (keyspace === 0 && key === undefined) {
    throw badArgument('key', 'be given in keyspace 0, where a lease belongs to keys of one hash tag', key);
  }
  return { keyspace, ttlMs, key: bytesOf(key ?? '', 'key').slice() };
}

function requestOf(kind: QueueKind, name: BytesLike, options: LockOptions): LockRequest {
  checkLeaseOptions(kind, options, 'shared', 'value');
  const { keyspace = 0, shared = false, ttlMs = TTL_MS_DEFAULT, value = '' } = options;
  return { keys: new LockKeys(kind, name), keyspace, shared, ttlMs, value: bytesOf(value, 'value').slice() };
}

/** A misspelt `ttlMs` must not silently become the default. An option of another of these calls gets a warning. */
function checkLeaseOptions(call: string, options: unknown, ...ownNames: readonly string[]): void {
  checkOptionNames(options, OPTION_NAMES);
  checkCall(options, { call, rules: RULES, names: [...Object.keys(KEY_CALL_RULES), 'ttlMs', ...ownNames] });
}
