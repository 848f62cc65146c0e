import { ByteReader, fromHex } from '@flotilla/bytes/internal';
import type { SessionClaim } from '@flotilla/client/internal';
import { type ErrorCode, type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { isEndlessCall } from '@flotilla/machine-format/internal';
import { onlyReads, type TokenGate } from '@flotilla/kv/internal/endpoint';
import { digestOf } from './digests.js';
import type { IdempotencyKeys } from './idempotency-keys.js';
import { type Records, unquoted } from './quoted-key.js';
import { type KeyRecord, REMEMBERED_MS } from './stored-record.js';

/** The session outlives its record. */
const SESSION_MS = REMEMBERED_MS + 60_000;
/** The memory of a record, its copy and its session, without the answer. */
const RECORD_BYTES = 1_400;
/** Half of a session's id, in hexadecimal digits. */
const HALF_ID = 16;
const REFUSALS_OF_CALLS: readonly ErrorCode[] = [
  'LimitExceeded',
  'IncompatibleVersion',
  'InvalidArgument',
  'InvalidConfig',
  'StorageCorrupt',
  'StorageFull',
];

interface RequestParts {
  readonly keys: IdempotencyKeys;
  readonly gate: TokenGate | undefined;
  readonly key: string;
  /** The group that holds the record. */
  readonly home: number;
  readonly digests: Pick<KeyRecord, 'request' | 'call'>;
  /**
   * The errors for a key that another request has used, and for one whose first request has no session and no answer.
   */
  readonly reused: () => Error;
  readonly stillRunning: () => Error;
}

/** The last command that one run of a request has sent. */
interface Attempt {
  sequence: number;
  isCall: boolean;
  /** Whether the session has an answer to it. */
  isAnswered: boolean;
}

/**
 * One request with an idempotency key. The first server opens a session, and then records it under the key. Every
 * server sends the command as the first of the recorded session, so the group applies it once and keeps its answer. No
 * server opens a recorded session again: after its eviction, a repeat fails instead of being applied twice. A late
 * registration may open its id again, but with another stamp than the recorded one.
 *
 * A split moves the session with its key, and leaves the record behind. The session's id follows from the request, so
 * a repeat finds it even if the record's copy is out of reach.
 */
export class KeyedRequest {
  /** False once it is known that no earlier request with this key has an effect. */
  mayBeApplied: boolean = true;
  /** That of an earlier request, or its own. */
  record: KeyRecord | undefined;
  /** Whether the request has turned out to write nothing. It can then simply run again. */
  isRead: boolean = false;
  readonly records: Records;
  readonly #parts: RequestParts;

  private constructor(parts: RequestParts, records: Records) {
    this.#parts = parts;
    this.records = records;
  }

  static async of(parts: RequestParts): Promise<KeyedRequest> {
    const { keys, gate, key, home } = parts;
    return new KeyedRequest(parts, keys.recordsOf(key, gate?.token.owner, home));
  }

  /** Resolves to the record of an earlier request. */
  async read(): Promise<KeyRecord | undefined> {
    return (this.record = this.#earlier(await this.records.read()));
  }

  /** Records a request that has no session. Resolves to the record of another server, if that was first. */
  async create(fields: Omit<KeyRecord, 'request'>): Promise<KeyRecord | undefined> {
    this.#chargeRecord();
    return this.#earlier(await this.records.create({ ...this.#parts.digests, ...fields }));
  }

  /**
   * Runs a request of one command in the session of this key. Call `read` first.
   *
   * The session keeps a refusal like any result. If it may pass, the record therefore tells repeats to use the next
   * number. At a full quota that note may fail, so a repeat that can write it tries once more.
   *
   * @param isConflict Whether a result has changed nothing, and the next request with this key should run anew
   */
  async inSession<T>(run: (claim: SessionClaim) => Promise<T>, isConflict?: (result: T) => boolean): Promise<T> {
    for (let mayTryAgain = this.record !== undefined; ; mayTryAgain = false) {
      const attempt: Attempt = { sequence: 0, isCall: false, isAnswered: false };
      try {
        const result = await run(this.#claimFor(attempt));
        if (isConflict?.(result) === true && this.record !== undefined)
          await this.#noteRefusal(this.record, attempt.sequence);
        return result;
      } catch (error) {
        if (!isFlotillaError(error) || this.record === undefined) throw error;
        if (attempt.isAnswered && mayPass(error, attempt)) {
          const isNoted = await this.#noteRefusal(this.record, attempt.sequence);
          this.mayBeApplied = isNoted && mayTryAgain;
          if (this.mayBeApplied) continue;
        } else if (error.code === 'QuotaExceeded' && error.outcome === 'definite' && !this.mayBeApplied) {
          // Refused writes must not use up the reserve that deletes need at a full quota.
          await this.records.delete();
        }
        throw error;
      }
    }
  }

  #claimFor(attempt: Attempt): SessionClaim {
    return async ({ keyspace, operation }, to) => {
      this.isRead = onlyReads(operation);
      if (this.isRead) return undefined;
      if (this.record === undefined) {
        this.#chargeRecord();
        const own = await this.#register(keyspace, to);
        this.record = this.#earlier(await this.records.create(own)) ?? own;
      }
      const { session, stamp, refused = 0 } = this.record;
      if (session === undefined) throw this.#parts.stillRunning();
      attempt.isCall = operation.kind === 'call';
      attempt.isAnswered = false;
      // Each repeat of a machine's command goes through the same numbers, up to the one that was applied.
      attempt.sequence = Math.max(refused, attempt.isCall ? attempt.sequence : 0) + 1;
      return {
        clientId: fromHex(session),
        stamp,
        ttlMs: SESSION_MS,
        isRepeat: this.mayBeApplied,
        sequence: attempt.sequence,
        answered: () => (attempt.isAnswered = true),
      };
    };
  }

  /** Resolves to whether the record has the note. Another repeat may then use the next number at any time. */
  async #noteRefusal(record: KeyRecord, refused: number): Promise<boolean> {
    await this.records.replace({ ...record, refused });
    // A note that cannot be read counts as missing, and the caller gets the refusal.
    const stored = await this.records.read().catch(() => undefined);
    if ((stored?.refused ?? 0) < refused) return false;
    this.record = stored;
    return true;
  }

  /** An answer that is kept for repeats counts against the limits of the subject. */
  chargeAnswer(bytes: number): void {
    const { gate } = this.#parts;
    gate?.meter.keepAnswer(gate.token.limits, bytes);
  }

  #chargeRecord(): void {
    const { gate } = this.#parts;
    gate?.meter.keepRecord(gate.token.limits, RECORD_BYTES);
  }

  /** Opens the session of this request, or finds it open. Resolves to the record that names it. */
  async #register(keyspace: number, to: Parameters<SessionClaim>[1]): Promise<KeyRecord> {
    const { keys, gate, key, digests } = this.#parts;
    const both = digestOf(digestOf(unquoted(key)) + digests.request);
    // Sessions are counted by the first half of their ids. The subject's connections use the other half of `owner`.
    const session = gate === undefined ? both : gate.token.owner.slice(HALF_ID) + both.slice(HALF_ID);
    const name = { clientId: fromHex(session), stamp: 0 };
    const result = await keys.caller.register(keyspace, to, { ...name, ttlMs: SESSION_MS, isRepeat: false });
    return { ...digests, session, stamp: new ByteReader(result).varint() };
  }

  /** Takes note of whether there was an earlier request, and throws if that was another one. */
  #earlier(record: KeyRecord | undefined): KeyRecord | undefined {
    const { request, call } = this.#parts.digests;
    this.mayBeApplied = record !== undefined;
    if (record === undefined || record.request === request || (call !== undefined && record.call === call))
      return record;
    throw this.#parts.reused();
  }
}

/** What a machine's command throws is a result, and no FlotillaError. Its refusals end with room, or with a deploy. */
function mayPass(error: FlotillaError, { isCall }: Attempt): boolean {
  return error.code === 'QuotaExceeded' || (isCall && REFUSALS_OF_CALLS.includes(error.code) && !isEndlessCall(error));
}
