import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { keepFromProxies } from '@flotilla/errors/internal';
import { type Compare, putOperation } from '@flotilla/protocol';
import { checkCallerInput } from '@flotilla/protocol/internal';
import type { Coordination } from '../coordination.js';
import type { ClientCore } from '../core/client-core.js';
import { type BytesLike, copiedBytesOf } from '../data/arguments.js';
import type { CallOptions, KeyCallOptions } from '../data/requests.js';
import { checkLeaseOptions, TTL_MS_DEFAULT } from '../lease/client-leases.js';
import type { Grant, KeptLeases, LeaseRequest } from '../lease/kept-leases.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';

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
  /** Changes the value. Rejects with KeyspaceDropped if a drop has ended the registration. */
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
  #grant: Grant;
  /** The revision of the last write of the key by this registration. */
  #writtenAt: number;
  #failure: FlotillaError | undefined;

  static {
    keepFromProxies(this, 'Registration');
  }

  private constructor(parts: Coordination, request: LeaseRequest, value: Uint8Array, grant: Grant) {
    this.#parts = parts;
    this.#request = request;
    this.#end = linkedAbort(parts.long.closing);
    this.#value = value;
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
    let isCurrent = true;
    while (!signal.aborted) {
      try {
        if (isCurrent) await this.#untilLost();
        isCurrent = await this.#writeAgain();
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

  /** Moves the key to a new lease, unless another client has written it. Returns false if `update` ran meanwhile. */
  async #writeAgain(): Promise<boolean> {
    const { signal } = this.#end;
    const { key } = this.#request;
    const value = this.#value;
    // An absent key compares as 0.
    const operand = this.#writtenAt + 1;
    const isOwnOrAbsent = { key, end: undefined, target: 'mod', relation: 'less', operand } as const;
    const grant = await write(this.#parts.kept, this.#request, value, [isOwnOrAbsent], { signal });
    // The old lease ends only now, so a key that has survived an outage is never absent.
    void this.#grant.lease.release();
    this.#grant = grant;
    if (grant.answer.succeeded) this.#writtenAt = grant.revision;
    if (signal.aborted) void grant.lease.release();
    return value === this.#value;
  }

  async update(value: BytesLike): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const { keyspace, key } = this.#request;
    const { lease } = this.#grant;
    const bytes = copiedBytesOf(value, 'value');
    const success = [putOperation(key, bytes, { lease: lease.id })];
    const operation = { kind: 'txn', compares: [], success, failure: [] } as const;
    // A value that is too large must not replace the one that is written again.
    checkCallerInput({ keyspace, operation }, bytes.length);
    this.#value = bytes;
    if (lease.isLost || lease.isReleased) return;
    try {
      const { revision } = await this.#parts.calls.txn(operation, keyspace, lease.id);
      this.#writtenAt = Math.max(this.#writtenAt, revision);
    } catch (error) {
      // The key is written again as soon as the loss is noticed, with this value.
      if (!isFlotillaError(error, 'LeaseExpired')) throw error;
    }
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
