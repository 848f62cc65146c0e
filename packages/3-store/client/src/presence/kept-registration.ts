import { type FlotillaError, isFlotillaError } from '@flotilla/errors/internal';
import { checkCallerInput, type Compare, putOperation, type TxnOperation } from '@flotilla/protocol/internal';
import type { Coordination } from '../coordination.js';
import type { ClientCore } from '../core/client-core.js';
import { type BytesLike, copiedBytesOf } from '../data/arguments.js';
import type { CallOptions, KeyCallOptions } from '../data/requests.js';
import { checkLeaseOptions, TTL_MS_DEFAULT } from '../lease/client-leases.js';
import type { Grant, KeptLeases, LeaseRequest } from '../lease/kept-leases.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import { isPassing } from '../request/retry-rules.js';

/** Options for `register`. */
export interface RegisterOptions extends KeyCallOptions {
  /** How long the key outlives this process, in ms (default 10,000; at least 1,000). */
  readonly ttlMs?: number;
}

/**
 * A key that exists as long as this process is alive and connected. After an interruption that was too long, it is
 * written again.
 */
export interface Registration extends AsyncDisposable {
  /**
   * Changes the value. The last call wins, also without `await`: one write is in flight, and a later value replaces the
   * one that waits. Rejects if the write is refused, and with KeyspaceDropped if a drop has ended the registration.
   */
  update(value: BytesLike): Promise<void>;
  /** Deletes the key. Never rejects: a key that cannot be deleted now is gone after its time to live. */
  release(): Promise<void>;
}

/** Delay before a failed rewrite of the key is retried, in ms. */
const RETRY_MS = 1_000;
/** Registered keys have no common prefix. */
const ANY_PREFIX = new Uint8Array(0);

/**
 * A key on a lease of its own, which is written again when it was deleted or the lease was lost. Only `register` and
 * `update` overwrite the value of another client, so two registrants of one key do not take it from each other in turn.
 */
export class KeptRegistration implements Registration {
  readonly #parts: Coordination;
  readonly #request: LeaseRequest;
  readonly #end: AbortController;
  #value: Uint8Array;
  /** The value of the last write that has succeeded. */
  #stored: Uint8Array;
  /** Resolves when all writes that have been queued have ended. They run one after the other. */
  #writes: Promise<unknown> = Promise.resolve();
  /** The update that waits for its turn. */
  #nextUpdate: Promise<void> | undefined;
  #grant: Grant;
  /** The revision of the last write of the key by this registration. */
  #writtenAt: number;
  #failure: FlotillaError | undefined;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'Registration';
  }

  private constructor(parts: Coordination, request: LeaseRequest, value: Uint8Array, grant: Grant) {
    this.#parts = parts;
    this.#request = request;
    this.#end = linkedAbort(parts.long.closing);
    this.#value = this.#stored = value;
    this.#grant = grant;
    this.#writtenAt = grant.revision;
    void this.#keep();
  }

  /** Writes the key for the first time. Rejects as `put` does. */
  static async start(
    core: ClientCore,
    givenKey: BytesLike,
    givenValue: BytesLike,
    options: RegisterOptions,
  ): Promise<Registration> {
    checkLeaseOptions('register', options);
    const parts = core.services.coordination;
    const { key, value } = core.prepare(
      putOperation(copiedBytesOf(givenKey, 'key'), copiedBytesOf(givenValue, 'value')),
      options,
    );
    const send = ({ keyspace = 0, ttlMs = TTL_MS_DEFAULT, ...scoped }: RegisterOptions): Promise<Registration> =>
      parts.long.withinTimeout('registering', scoped, async (call) => {
        const request = { keyspace, key, ttlMs };
        return new KeptRegistration(parts, request, value, await write(parts.kept, request, value, [], call));
      });
    return core.run({ name: 'registering', options, send });
  }

  async #keep(): Promise<void> {
    const { signal } = this.#end;
    while (!signal.aborted) {
      try {
        await this.#untilLost();
        await this.#inTurn(() => {
          // An absent key compares as 0.
          const operand = this.#writtenAt + 1;
          const { key } = this.#request;
          return this.#writeOnNewLease([{ key, end: undefined, target: 'mod', relation: 'less', operand }]);
        });
      } catch (error) {
        if (isFlotillaError(error, 'KeyspaceDropped')) return this.#dropped(error);
        await pause(this.#parts.kept.runtime, RETRY_MS, signal);
      }
    }
  }

  /** Writing the key again would undo the drop. */
  #dropped(error: FlotillaError): Promise<void> {
    this.#failure = error;
    return this.release();
  }

  /** Waits until the key is deleted or the lease is lost. */
  async #untilLost(): Promise<void> {
    const { lease, revision } = this.#grant;
    try {
      await this.#parts.deletions.wait({ lease, key: this.#request.key, prefix: ANY_PREFIX }, revision, lease.ended);
    } catch (error) {
      if (!lease.isLost) throw error;
    }
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#writes.then(work);
    this.#writes = done.catch(() => undefined);
    return done;
  }

  /** Moves to a new lease, and puts the key on it if the conditions hold. */
  async #writeOnNewLease(compares: readonly Compare[]): Promise<void> {
    const { signal } = this.#end;
    const value = this.#value;
    const grant = await write(this.#parts.kept, this.#request, value, compares, { signal });
    // The old lease ends only now, so a key that has survived an outage is never absent.
    void this.#grant.lease.release();
    this.#grant = grant;
    if (grant.answer.succeeded) [this.#writtenAt, this.#stored] = [grant.revision, value];
    if (signal.aborted) void grant.lease.release();
  }

  async update(value: BytesLike): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const bytes = copiedBytesOf(value, 'value');
    // A value that is too large must not replace the one that is written again.
    checkCallerInput({ keyspace: this.#request.keyspace, operation: this.#putOf(bytes) }, bytes.length);
    this.#value = bytes;
    const update = (this.#nextUpdate ??= this.#inTurn(() => {
      this.#nextUpdate = undefined;
      return this.#writeNewest();
    }));
    // During an interruption, the caller does not wait for the key to be written again.
    if (!this.#grant.lease.isLost) await update;
  }

  /**
   * Repeats the write while it fails for a passing reason. A lost lease ends that, since `#keep` then writes the key.
   */
  async #writeNewest(): Promise<void> {
    const { signal } = this.#end;
    for (let mayLandLate = false; this.#stored !== this.#value && !signal.aborted;) {
      const [{ lease }, value] = [this.#grant, this.#value];
      if (lease.isLost || lease.isReleased) return;
      try {
        // A write that has timed out could overwrite a later one. It cannot once its lease has ended.
        if (mayLandLate) return await this.#writeOnNewLease([]);
        const { revision } = await this.#parts.calls.txn(this.#putOf(value), this.#request.keyspace, lease.id);
        [this.#writtenAt, this.#stored] = [revision, value];
        return;
      } catch (error) {
        if (isFlotillaError(error, 'LeaseExpired')) return;
        if (!isFlotillaError(error) || !isPassing(error)) throw error;
        mayLandLate ||= error.outcome === 'unknown';
        await pause(this.#parts.kept.runtime, RETRY_MS, signal);
      }
    }
  }

  #putOf(value: Uint8Array): TxnOperation {
    const success = [putOperation(this.#request.key, value, { lease: this.#grant.lease.id })];
    return { kind: 'txn', compares: [], success, failure: [] };
  }

  release(): Promise<void> {
    this.#end.abort(DONE);
    return this.#grant.lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** One write: a new lease, and the key on it if the conditions hold. */
async function write(
  kept: KeptLeases,
  request: LeaseRequest,
  value: Uint8Array,
  compares: readonly Compare[],
  call: CallOptions,
): Promise<Grant> {
  const granted = await kept.grant({ ...request, isKeptOnLoss: true }, call, (grant) => ({
    compares,
    success: [grant, putOperation(request.key, value, { lease: grant.lease })],
    failure: [grant],
  }));
  // Both branches grant the lease.
  return granted as Grant;
}
