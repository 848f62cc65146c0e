import { check, FlotillaError, FUNCTION, invalidArgument, isFlotillaError, timedOut } from '@flotilla/errors/internal';
import { checkRange, putOperation } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { clientOverloaded, withOutcome } from '../client-errors.js';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import type { Coordination } from '../coordination.js';
import type { CallRunner } from '../core/scope.js';
import { untilAborted } from '../request/long-calls.js';
import { readTxn } from './answers.js';
import { type BytesLike, bytesOf, copiedBytesOf, losslessText } from './arguments.js';
import { keyDestination } from './destination.js';
import { txnOperationOf } from './commands.js';
import { detachedPair, KeyValuePair } from './key-value-pair.js';
import { checkCall, UPDATE_RULES } from './option-rules.js';
import type { PutOptions, WriteOptions } from './requests.js';
import type { TxnResult } from './results.js';

const ATTEMPTS_MAX_DEFAULT = 100;
const BACKOFF: Backoff = { firstMs: 5, maxMs: 250 };

/**
 * Computes the new value of a key from its present state, which is undefined if the key is missing. Returns undefined
 * to leave the key alone. It runs again after a conflict, so it should have no side effects.
 */
export type Change<Present = KeyValuePair, Next = BytesLike> = (
  present: Present | undefined,
) => Next | undefined | Promise<Next | undefined>;

/** Options for `update`. A `timeoutMs` limits the whole call; the client's default limits each step. */
export interface UpdateOptions extends WriteOptions {
  /** Deletes the key this long after the write, in ms. */
  readonly ttlMs?: number;
  /**
   * Keeps the key's expiry or lease (default: true without `ttlMs`). `ttlMs` then applies to a key that has neither.
   */
  readonly keepTtl?: boolean;
  /** How often `change` may run before the call rejects with Conflict (default 100). */
  readonly attemptsMax?: number;
}

/** One call of `update`. */
interface Update {
  readonly key: Uint8Array;
  readonly change: Change;
  /** With a signal that also aborts at the deadline, and when the client closes. */
  readonly options: UpdateOptions & { readonly signal: AbortSignal };
  mayBeApplied: boolean;
}

/** The calls of this client on one key. */
interface Queue {
  /** Resolves when all of them have had their turn. */
  drained: Promise<unknown>;
  size: number;
  /** When the cluster last answered one of them. */
  movedAt: number;
  /** The synchronous part of a `change` is running. */
  isChanging: boolean;
}

/** Runs read-modify-write calls. Those on one key take turns, so they conflict only with other writers. */
export class Updates {
  readonly #parts: Coordination;
  readonly #queues = new Map<string, Queue>();
  #pending = 0;

  constructor(parts: Coordination) {
    this.#parts = parts;
  }

  async run(
    core: CallRunner,
    given: BytesLike,
    change: Change,
    options: UpdateOptions = {},
  ): Promise<KeyValuePair | undefined> {
    checkCall(options, UPDATE_RULES);
    check('change', change, FUNCTION);
    const key = copiedBytesOf(given, 'key');
    checkRange({ key, end: undefined });
    const { guard } = core.scope;
    const guarded = guard === undefined ? options : { lock: guard, ...options };
    const send = (scoped: UpdateOptions): Promise<KeyValuePair | undefined> => this.#run(key, change, scoped);
    const { runtime, long } = this.#parts;
    const deadline = runtime.now() + (options.timeoutMs ?? Infinity);
    const stored = await core.run({ name: 'update', options: guarded, send, ifMissing: () => null });
    if (stored !== null) return stored;
    // The keyspace does not exist. Only a change that writes creates it, and its first result is used there.
    const timeLeft = (): UpdateOptions =>
      deadline === Infinity ? guarded : { ...guarded, timeoutMs: Math.max(1, Math.round(deadline - runtime.now())) };
    const firstChange = (signal: AbortSignal): Promise<BytesLike | undefined> =>
      untilAborted(Promise.resolve(change(undefined)), signal);
    const first = await long.wait('update', timeLeft(), firstChange, () => undefined);
    if (first === undefined) return undefined;
    const { value } = core.prepare(putOperation(key, bytesOf(first, 'the result of change')), options);
    const create: Change = (pair) => (pair === undefined ? value : change(pair));
    return core.run({ name: 'update', options: timeLeft(), send: (scoped) => this.#run(key, create, scoped) });
  }

  async #run(key: Uint8Array, change: Change, options: UpdateOptions): Promise<KeyValuePair | undefined> {
    let update: Update | undefined;
    try {
      return await this.#parts.long.wait(
        'update',
        options,
        (signal) => this.#inTurn((update = { key, change, options: { ...options, signal }, mayBeApplied: false })),
        () => this.#parts.outage(options.keyspace ?? 0, key),
      );
    } catch (error) {
      throw update?.mayBeApplied === true && isFlotillaError(error) ? withOutcome(error, 'unknown') : error;
    }
  }

  async #inTurn(update: Update): Promise<KeyValuePair | undefined> {
    const { pendingRequestsMax } = this.#parts.settings.limits;
    if (this.#pending >= pendingRequestsMax) throw clientOverloaded('pending updates', pendingRequestsMax);
    const id = `${update.options.keyspace ?? 0} ${losslessText(update.key)}`;
    const queue = this.#queues.get(id) ?? { drained: Promise.resolve(), size: 0, movedAt: 0, isChanging: false };
    if (queue.isChanging) {
      throw invalidArgument('change', `change must not update its own key ${quoted(update)}; return the new value`);
    }
    const { promise: done, resolve } = Promise.withResolvers<void>();
    const turn = queue.drained;
    queue.drained = turn.then(() => done);
    this.#queues.set(id, queue);
    this.#pending++;
    try {
      if (queue.size++ > 0) await this.#waitFor(turn, queue, update);
      return await this.#attempts(update, queue);
    } finally {
      resolve();
      this.#pending--;
      if (--queue.size === 0) this.#queues.delete(id);
    }
  }

  /** Without a `timeoutMs`, a call waits as long as the queue moves. */
  async #waitFor(turn: Promise<unknown>, queue: Queue, update: Update): Promise<void> {
    const { runtime, settings } = this.#parts;
    const { signal, timeoutMs, keyspace = 0 } = update.options;
    if (timeoutMs !== undefined) {
      await untilAborted(turn, signal);
      return;
    }
    const ms = settings.requestTimeoutMs;
    const stalled = Promise.withResolvers<never>();
    const checkProgress = (): void => {
      const leftMs = queue.movedAt + ms - runtime.now();
      if (leftMs >= 1) return void (timer = runtime.setTimer(leftMs, checkProgress));
      const cause = this.#parts.outage(keyspace, update.key);
      const why = cause?.message ?? 'the cluster or its change is slow, or its change waits for this update';
      const message = `an earlier update of ${quoted(update)} made no progress for ${ms} ms: ${why}`;
      stalled.reject(timedOut('update', ms, { message, outcome: 'definite', cause }));
    };
    let timer = runtime.setTimer(ms, checkProgress);
    await untilAborted(Promise.race([turn, stalled.promise]), signal).finally(() => timer.cancel());
  }

  async #attempts(update: Update, queue: Queue): Promise<KeyValuePair | undefined> {
    const { runtime } = this.#parts;
    const { attemptsMax = ATTEMPTS_MAX_DEFAULT, signal, idempotencyKey } = update.options;
    let pair: KeyValuePair | undefined;
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      // Every second attempt starts at once, from the pair that the conflict returned. That is quicker than the read
      // and write of the winner's next call, so a client with a long queue does not starve the others.
      if (attempt % 2 === 1) {
        if (attempt > 1) await delay(runtime, backoffMs(runtime, BACKOFF, (attempt - 1) / 2), signal);
        pair = await this.#read(update);
      }
      queue.movedAt = runtime.now();
      const changing = untilAborted(runChange(update.change, pair, queue), signal);
      if (idempotencyKey !== undefined && (await changing.catch(() => undefined)) === undefined) {
        // `change` may decline because it sees the write of an earlier call with this key. A repeat gets that result.
        const earlier = await this.#write(update, pair, undefined);
        if (earlier.succeeded) return earlier.pair;
      }
      const value = await changing;
      if (value === undefined) return pair;
      const written = await this.#write(update, pair, bytesOf(value, 'the result of change'));
      queue.movedAt = runtime.now();
      if (written.succeeded) return written.pair;
      pair = written.pair;
    }
    throw new FlotillaError('Conflict', {
      message:
        `others wrote ${quoted(update)} during each of ${attemptsMax} attempts to update it; nothing was written. ` +
        'Raise attemptsMax, or use add or a lock',
      details: { key: losslessText(update.key), attempts: attemptsMax },
    });
  }

  /**
   * Writes unless the key has changed. Either way, the result has the pair that is stored now, if a value is given.
   *
   * @param given Undefined for a transaction that never succeeds, unless it repeats one
   */
  async #write(
    update: Update,
    before: KeyValuePair | undefined,
    given: Uint8Array | undefined,
  ): Promise<{ readonly succeeded: boolean; readonly pair: KeyValuePair | undefined }> {
    const { key, options } = update;
    const { keyspace = 0, ttlMs, keepTtl = ttlMs === undefined } = options;
    const [read, value] = [{ kind: 'range', selector: key } as const, given ?? key];
    const send = async (lifetime: PutOptions): Promise<TxnResult> => {
      const operation = txnOperationOf({
        compares: [{ key, target: 'mod', relation: given ? '=' : '<', operand: (given && before?.modRevision) ?? 0 }],
        // A repeat does not know what the first call has written.
        success: [
          { kind: 'put', key, value, options: lifetime },
          ...(options.idempotencyKey === undefined ? [] : [read]),
        ],
        failure: given ? [read] : [],
      });
      const to = keyDestination(keyspace, key);
      try {
        return await this.#parts.caller.write('update', { keyspace, operation }, to, options, readTxn);
      } catch (error) {
        update.mayBeApplied = isFlotillaError(error) && error.outcome === 'unknown';
        throw error;
      }
    };
    const lease = keepTtl ? (before?.lease ?? 0) : 0;
    const keepsExpiry = keepTtl && before !== undefined && lease === 0;
    const lifetime = lease === 0 ? { keepTtl: keepsExpiry, ...(ttlMs === undefined ? {} : { ttlMs }) } : { lease };
    const { succeeded, revision, results } = await send(lifetime);
    const last = results.at(-1);
    if (last?.kind === 'range') return { succeeded, pair: last.kvs[0] && detachedPair(last.kvs[0]) };
    const { createRevision = revision, version = 0 } = before ?? {};
    const pair = new KeyValuePair({ key, value, createRevision, modRevision: revision, version: version + 1, lease });
    return { succeeded, pair };
  }

  #read({ key, options }: Update): Promise<KeyValuePair | undefined> {
    const { keyspace = 0, signal, timeoutMs = this.#parts.settings.requestTimeoutMs } = options;
    return this.#parts.client.get(key, { keyspace, signal, timeoutMs });
  }
}

async function runChange(change: Change, pair: KeyValuePair | undefined, queue: Queue): Promise<BytesLike | undefined> {
  queue.isChanging = true;
  try {
    return change(pair);
  } finally {
    queue.isChanging = false;
  }
}

function quoted({ key }: Update): string {
  return JSON.stringify(losslessText(key));
}
