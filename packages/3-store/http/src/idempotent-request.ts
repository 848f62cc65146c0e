import { concat, utf8Encode } from '@flotilla/bytes/internal';
import type { SessionClaim } from '@flotilla/client/internal';
import { toFlotillaError } from '@flotilla/errors/internal';
import { digestOf, type IdempotencyKeys, KeyedRequest, type KeyRecord } from '@flotilla/idempotency/internal';
import type { TokenGate } from '@flotilla/kv/internal/endpoint';
import { IDEMPOTENCY_KEY_PATTERN } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import type { ApiRequest, Reply } from './exchange.js';
import { Refusal } from './refusals.js';

/** Longer answers of a single command are kept only by its session. */
const STORED_BODY_MAX = 512;

export const IDEMPOTENCY_KEY: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(IDEMPOTENCY_KEY_PATTERN, 'must have 1 to 255 characters of ASCII'),
  v.description('Repeats of this request within ten minutes are not applied again, and get the first answer.'),
);

/** Runs a request, with the visitor's own client. */
type Run = (claim?: SessionClaim) => Promise<Reply>;

interface RequestParts {
  readonly keys: IdempotencyKeys;
  readonly gate: TokenGate | undefined;
  /** The group that holds the record. */
  readonly home: number;
  /** See `KeyRecord.call`. */
  readonly call: string | undefined;
}

/**
 * One request with an `Idempotency-Key`. It adds the answers that no session keeps to a `KeyedRequest`. A request of
 * several commands has no session: only the server that made its record runs it, and adds the answer.
 */
export class IdempotentRequest {
  readonly #parts: RequestParts;
  readonly #keyed: KeyedRequest;
  readonly #digests: Readonly<Record<'request' | 'grants', string>>;

  private constructor(parts: RequestParts, keyed: KeyedRequest, request: string) {
    this.#parts = parts;
    this.#keyed = keyed;
    this.#digests = { request, grants: digestOf(JSON.stringify(parts.gate?.token.grants ?? null)) };
  }

  static async of(parts: RequestParts, sent: ApiRequest, body: Uint8Array): Promise<IdempotentRequest> {
    const { call } = parts;
    const key = sent.header('idempotency-key') ?? '';
    const head = [sent.method, sent.target, sent.header('if-match'), sent.header('if-none-match')];
    const request = digestOf(concat([utf8Encode(JSON.stringify(head)), body]));
    const digests = { request, ...(call !== undefined && { call }) };
    return new IdempotentRequest(
      parts,
      await KeyedRequest.of({ ...parts, key, digests, reused, stillRunning }),
      request,
    );
  }

  /** False once it is known that no earlier request with this key has an effect. */
  get mayBeApplied(): boolean {
    return this.#keyed.mayBeApplied;
  }

  /** @param isGuarded A repeat may find the lock gone, and then never reaches the session */
  async runOnce(run: Run, isGuarded: boolean): Promise<Reply> {
    const keyed = this.#keyed;
    const earlier = await keyed.read();
    if (earlier?.reply !== undefined) return this.#storedReply(earlier);
    const answer = await keyed.inSession(run);
    if (keyed.isRead) return answer;
    // Without a command, as in a keyspace that does not exist, there is no session to keep the answer.
    if (keyed.record === undefined) await keyed.create(this.#fieldsOf(answer));
    else if (isGuarded && (answer.body as string).length <= STORED_BODY_MAX) {
      await keyed.records.replace({ ...keyed.record, ...this.#fieldsOf(answer) });
    }
    if (!keyed.mayBeApplied) this.#chargeAnswer(answer);
    return answer;
  }

  /** @param confirm Makes the first answer true again, or rejects with a Refusal if its effect has ended */
  async runSteps(run: Run, confirm: (first: Reply) => Promise<void> | undefined): Promise<Reply> {
    const keyed = this.#keyed;
    const earlier = (await keyed.read()) ?? (await keyed.create({ home: this.#parts.home }));
    if (earlier === undefined) return this.#runFirst(run);
    const answer = this.#storedReply(earlier);
    await confirm(answer)?.catch((error: unknown) => {
      keyed.mayBeApplied = !(error instanceof Refusal);
      throw error;
    });
    return answer;
  }

  async #runFirst(run: Run): Promise<Reply> {
    const { records } = this.#keyed;
    try {
      const answer = await run();
      this.#chargeAnswer(answer);
      await records.replace({ request: this.#digests.request, ...this.#fieldsOf(answer) });
      return answer;
    } catch (error) {
      const { outcome } = error instanceof Refusal ? error : toFlotillaError(error);
      if (outcome === 'definite') await records.delete();
      throw error;
    }
  }

  #chargeAnswer({ body }: Reply): void {
    this.#keyed.chargeAnswer(utf8Encode(body as string).length);
  }

  #fieldsOf(reply: Reply): Omit<KeyRecord, 'request'> {
    return { reply, grants: this.#digests.grants, cluster: this.#parts.keys.clusterId };
  }

  /** @throws {Refusal} if there is none, or it must not be repeated */
  #storedReply({ reply, grants, cluster }: KeyRecord): Reply {
    if (reply === undefined) throw stillRunning();
    // A stored reply passes no check of rights, so a narrower token of the same subject must not get it.
    if (grants !== this.#digests.grants) {
      const message =
        'the first request with this Idempotency-Key is done; its answer needs a token with the same grants';
      throw new Refusal(403, 'PermissionDenied', message, 'unknown');
    }
    // A backup shows each group at another moment, so it may hold the reply and not the write.
    if (cluster !== undefined && cluster !== this.#parts.keys.clusterId) {
      const message = 'the cluster was restored after the first request with this Idempotency-Key, which may be lost';
      throw new Refusal(409, 'SessionExpired', message, 'unknown');
    }
    return reply as Reply;
  }
}

export function reused(): Refusal {
  return new Refusal(422, 'KeyReused', 'this Idempotency-Key was used for another request; nothing was done');
}

function stillRunning(): Refusal {
  const message = 'the first request with this Idempotency-Key is still running, or its server has stopped';
  return new Refusal(409, 'Conflict', message, 'unknown');
}
