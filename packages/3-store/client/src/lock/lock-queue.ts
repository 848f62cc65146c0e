import { badArgument, check, FUNCTION, isFlotillaError } from '@flotilla/errors/internal';
import {
  type Compare,
  type LeaseGrantOperation,
  type Operation,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { onAbort } from '@flotilla/runtime';
import type { Coordination } from '../coordination.js';
import type { CallRunner } from '../core/scope.js';
import type { GroupAnswer } from '../data/answers.js';
import { type BytesLike, copiedBytesOf } from '../data/arguments.js';
import type { CallOptions } from '../data/requests.js';
import { checkLeaseOptions, TTL_MS_DEFAULT } from '../lease/client-leases.js';
import { KEY_GONE, KEYSPACE_DROPPED } from '../lease/held-lease.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import { HeldLock, lostDuringCallback, type QueueEntry } from './held-lock.js';
import type { LockCallback, LockOptions } from './lock-api.js';
import { LockGuard } from './lock-guard.js';
import { LockKeys, type QueueKind } from './lock-keys.js';
import type { Lock } from './lock.js';
import { revokeFormerPermits } from './permit-records.js';
import { WaiterLimit } from './waiter-limit.js';

/** Waiters of one client in one queue. Each entry and each hand-over reads the whole queue on the servers. */
const QUEUED_MAX = 1_024;
/** Entries into one queue in flight. A larger burst would delay keep-alives until all waiters had to enter again. */
const ENTERING_MAX = 16;
/** Delay before a key is watched again after all nodes refused the client, in ms. */
const REFUSED_MS = 1_000;

/** A lock that was free watches its key only after this time, in ms. Most are released by then. */
const FREE_LOCK_WATCH_MS = 20;

interface LockRequest {
  readonly keys: LockKeys;
  readonly keyspace: number;
  readonly shared: boolean;
  readonly ttlMs: number;
  readonly value: Uint8Array;
}

/** The key to wait for, and the revision at which it was read. */
type Predecessor = Pick<QueueEntry, 'before' | 'revision'>;

/**
 * Grants locks in order of arrival. Each waiter watches only its predecessor and its own key, so a release wakes one
 * waiter. Entering the queue with a new lease is one write, and leaving it by ending the lease is another.
 */
export class LockQueue {
  readonly #parts: Coordination;
  readonly #queued = new WaiterLimit(QUEUED_MAX);
  readonly #entering = new WaiterLimit(ENTERING_MAX);

  constructor(parts: Coordination) {
    this.#parts = parts;
  }

  /** Takes a lock. With a callback, holds it only while that runs, and rejects if it was lost meanwhile. */
  async lock<T>(
    core: CallRunner,
    name: BytesLike,
    second?: LockOptions | LockCallback<T>,
    third?: LockCallback<T>,
  ): Promise<Lock | T> {
    const isShort = typeof second === 'function';
    if (isShort && third !== undefined) throw badArgument('options', 'come before the callback', second);
    const [options = {}, callback] = isShort ? [undefined, second] : [second, third];
    if (callback !== undefined) check('callback', callback, FUNCTION);
    const entry = await this.wait(core, 'lock', name, options);
    const lock = new HeldLock(entry);
    if (callback === undefined) return lock;
    const { gate } = core.scope;
    const work = async (): Promise<T> => callback(lock);
    try {
      const result = await (gate?.run(() => gate.admitCallsOf(work)) ?? work());
      if (entry.lease.isLost) throw lostDuringCallback(lock);
      return result;
    } finally {
      await lock.release();
    }
  }

  /** Takes the lock if it is free now. */
  tryOnce(core: CallRunner, name: BytesLike, options: LockOptions): Promise<QueueEntry | undefined> {
    const request = preparedRequest(core, 'lock', name, options, this.#parts.settings.lockHolder);
    const send = (scoped: LockOptions): Promise<QueueEntry | undefined> =>
      this.#tryOnce({ ...request, keyspace: scoped.keyspace ?? 0 }, scoped);
    return core.run({ name: 'trying the lock', options, send });
  }

  #tryOnce(request: LockRequest, options: CallOptions): Promise<QueueEntry | undefined> {
    const { keys, shared } = request;
    const free = { ...keys.before(shared), target: 'version', relation: 'equal', operand: 0 } as const;
    return this.#parts.long.withinTimeout('trying the lock', options, async (call) => {
      for (;;) {
        const entry = await this.#enter(request, [free], call);
        if (entry?.lease.isLost !== true) return entry;
      }
    });
  }

  /** Waits until the lock is held, and queues again whenever the entry is lost. Leaves the queue if it rejects. */
  wait(core: CallRunner, kind: QueueKind, name: BytesLike, options: LockOptions): Promise<QueueEntry> {
    // The value of an election is for programs, which may take it for an address.
    const holder = kind === 'lock' ? this.#parts.settings.lockHolder : undefined;
    const request = preparedRequest(core, kind, name, options, holder);
    const send = (scoped: LockOptions): Promise<QueueEntry> =>
      this.#wait({ ...request, keyspace: scoped.keyspace ?? 0 }, scoped);
    return core.run({ name: 'waiting for the lock', options, waits: true, send });
  }

  #wait(request: LockRequest, options: CallOptions): Promise<QueueEntry> {
    const { long, outage } = this.#parts;
    const { keys, keyspace } = request;
    const queue = `${keyspace} ${keys.kind} ${keys.name}`;
    const take = async (signal: AbortSignal): Promise<QueueEntry> => {
      for (;;) {
        const entry = await this.#entering.run(queue, signal, () =>
          long.retry(keyspace, signal, () => this.#enter(request, [], { signal })),
        );
        if (entry === undefined) continue;
        if (entry.before !== undefined) await this.#waitForTurn(request, entry, signal);
        if (!entry.lease.isLost) return entry;
      }
    };
    return long.wait(
      'waiting for the lock',
      options,
      (signal) => this.#queued.run(queue, signal, () => take(signal)),
      () => outage(keyspace, keys.prefix),
    );
  }

  /** One write: a lease, and a key in the queue that is attached to it. Undefined if a condition fails. */
  async #enter(request: LockRequest, compares: readonly Compare[], call: CallOptions): Promise<QueueEntry | undefined> {
    const { keys, keyspace, shared, ttlMs } = request;
    const { calls, kept } = this.#parts;
    const isLate = kept.lateness(ttlMs);
    const granted = await kept.grant({ keyspace, key: keys.prefix, ttlMs }, call, (grant) => ({
      compares,
      success: entering(request, grant),
      failure: [],
    }));
    if (granted === undefined) return undefined;
    const { lease, revision, answer } = granted;
    const [, last, , records] = answer.answers;
    const before = last?.kind === 'range' ? last.kvs[0] : undefined;
    const guard = new LockGuard(this.#parts, { keys, shared, lease, token: revision }, lease);
    const entry = { name: keys.name, lease, key: keys.own(shared, lease.id), guard, revision, before };
    if (before !== undefined) {
      void this.#watchOwnKey(keys, entry);
      return entry;
    }
    // The watch begins at the entry's revision, so it misses no deletion.
    const timer = kept.runtime.setTimer(FREE_LOCK_WATCH_MS, () => void this.#watchOwnKey(keys, entry));
    onAbort(lease.ended, () => timer.cancel());
    try {
      if (records?.kind === 'range') await revokeFormerPermits(calls, guard.holder, { records, revision }, call);
      if (isLate()) await this.#lastBefore(request, entry, Infinity, call);
      return entry;
    } catch (error) {
      void lease.release();
      throw error;
    }
  }

  /** Ends the lease when its key is deleted: from then on, others get the lock. */
  async #watchOwnKey({ kindPrefix }: LockKeys, { lease, key, revision }: QueueEntry): Promise<void> {
    const { deletions, kept } = this.#parts;
    while (!lease.ended.aborted) {
      try {
        await deletions.wait({ lease, key, prefix: kindPrefix }, revision, lease.ended);
        return await kept.keyDeleted(lease);
      } catch (error) {
        if (isFlotillaError(error, 'KeyspaceDropped')) return lease.lose(KEYSPACE_DROPPED);
        await pause(kept.runtime, REFUSED_MS, lease.ended);
      }
    }
  }

  /** Waits until this entry is first, or its lease is lost. */
  async #waitForTurn(request: LockRequest, entry: QueueEntry, given: AbortSignal): Promise<void> {
    const { deletions, kept, long } = this.#parts;
    const { lease } = entry;
    const end = linkedAbort(given, lease.ended);
    const { signal } = end;
    const retry = <T>(attempt: () => Promise<T>): Promise<T> => long.retry(lease.keyspace, signal, attempt);
    try {
      for (let seen: Predecessor = entry; seen.before !== undefined;) {
        const predecessor = { lease, key: seen.before.key, prefix: request.keys.kindPrefix };
        const leftAt = await deletions.wait(predecessor, seen.revision, signal);
        const isLate = kept.lateness(request.ttlMs);
        seen = await retry(() => this.#takeOver(request, entry, leftAt, { signal }));
        if (seen.before === undefined && isLate()) {
          await retry(() => this.#lastBefore(request, entry, Infinity, { signal }));
        }
      }
    } catch (error) {
      if (lease.isLost && !given.aborted) return;
      void lease.release();
      throw error;
    } finally {
      end.abort(DONE);
    }
  }

  /** Reads whom the entry waits for. If its turn has come, ends the permits of former holders. */
  async #takeOver(request: LockRequest, entry: QueueEntry, since: number, call: CallOptions): Promise<Predecessor> {
    const { calls } = this.#parts;
    const read = (from: number): Promise<GroupAnswer<'range'>> =>
      calls.range(request.keys.records(), entry.lease, from, call);
    const [seen, early] = await Promise.all([this.#lastBefore(request, entry, since, call), read(since)]);
    if (seen.before !== undefined || entry.lease.isLost) return seen;
    const { revision } = seen;
    // Records that were read before the queue may lack the permit of a holder that left in between.
    const { answer: records } = early.revision >= revision ? early : await read(revision);
    await revokeFormerPermits(calls, entry.guard.holder, { records, revision }, call);
    return seen;
  }

  /**
   * No client can enter ahead of an entry, so a stale answer never grants the lock too early. Also checks the own key:
   * a waiter whose lease was revoked must not take the lock along with the next one.
   */
  async #lastBefore(
    { keys, shared }: LockRequest,
    entry: QueueEntry,
    since: number,
    call: CallOptions,
  ): Promise<Predecessor> {
    const { calls } = this.#parts;
    const { lease, key } = entry;
    const { answer, revision } = await calls.range(keys.last(shared, 2, entry.revision), lease, since, call);
    // A reader's key is outside the range of the writers that it waits for.
    const [own] = shared
      ? (await calls.range(rangeOperation({ key, end: undefined }), lease, revision, call)).answer.kvs
      : answer.kvs;
    if (own?.createRevision === entry.revision) return { before: answer.kvs[shared ? 0 : 1], revision };
    lease.lose(KEY_GONE);
    return { before: undefined, revision };
  }
}

/** @throws {FlotillaError} InvalidArgument, LimitExceeded */
export function lockRequestOf(
  kind: QueueKind,
  name: BytesLike,
  options: LockOptions,
  holder: string = '',
): Omit<LockRequest, 'keyspace'> {
  checkLeaseOptions(kind, options, 'shared', 'value');
  const { shared = false, ttlMs = TTL_MS_DEFAULT, value = holder } = options;
  return { keys: new LockKeys(kind, name), shared, ttlMs, value: copiedBytesOf(value, 'value') };
}

/** The operations that enter a queue with a new lease. */
function entering({ keys, shared, value }: Omit<LockRequest, 'keyspace'>, grant: LeaseGrantOperation): Operation[] {
  const { lease } = grant;
  return [grant, keys.last(shared, 1, 0), putOperation(keys.own(shared, lease), value, { lease }), keys.records()];
}

/**
 * A request that would be refused must not create its keyspace. The id of its lease is drawn later, and any will do
 * here.
 */
function preparedRequest(
  core: CallRunner,
  kind: QueueKind,
  name: BytesLike,
  options: LockOptions,
  holder: string | undefined,
): Omit<LockRequest, 'keyspace'> {
  const request = lockRequestOf(kind, name, options, holder);
  if (typeof core.scope.keyspace !== 'string') return request;
  const success = entering(request, { kind: 'leaseGrant', lease: 1, ttlMs: request.ttlMs });
  core.prepare({ kind: 'txn', compares: [], success, failure: [] }, options);
  return request;
}
