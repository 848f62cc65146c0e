import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { type BasicCalls, type Caller, keyDestination } from '@flotilla/client/internal';
import { type Compare, putOperation, rangeOperation } from '@flotilla/protocol/internal';

/** How long a key is remembered after its first use, in ms. */
export const REMEMBERED_MS = 600_000;

/**
 * What the cluster stores about one `Idempotency-Key` of one subject, as JSON. A stored record may lack a field, so
 * a new one must be optional.
 */
export interface KeyRecord {
  /** A digest of the request. */
  readonly request: string;
  /** A digest of the command of a typed machine, which is the same over HTTP and from a client. */
  readonly call?: string;
  /** The session that applies the request, if that is one command. */
  readonly session?: string;
  /** The stamp of that session. Undefined if the session has none. */
  readonly stamp?: number;
  /** How many of the session's first numbers were refused for a reason that may pass, and changed nothing. */
  readonly refused?: number;
  /** While a request of several commands runs: its home group. */
  readonly home?: number;
  /** The answer over HTTP, where no session keeps it. */
  readonly reply?: object;
  /** A digest of the grants with which the reply was obtained. */
  readonly grants?: string;
  /** The id of the cluster that gave the reply. */
  readonly cluster?: string;
}

export interface RecordName {
  /** Stands for the subject; undefined without a token. */
  readonly owner: string | undefined;
  /** A digest of the `Idempotency-Key`. */
  readonly key: string;
}

/** The server's way to the records. */
export interface RecordAccess {
  readonly client: BasicCalls;
  /** That of the client, for commands that its methods cannot express. */
  readonly caller: Caller;
}

/** The place of one record in a reserved keyspace. */
export class StoredRecord {
  readonly #client: BasicCalls;
  readonly #caller: Caller;
  readonly #keyspace: number;
  readonly #owner: string | undefined;
  readonly #key: Uint8Array;

  constructor({ client, caller }: RecordAccess, keyspace: number, { owner, key }: RecordName) {
    this.#client = client;
    this.#caller = caller;
    this.#keyspace = keyspace;
    this.#owner = owner;
    this.#key = utf8Encode(`request/${owner ?? ''}/${key}`);
  }

  async read(): Promise<KeyRecord | undefined> {
    return (await this.#client.get(this.#key, { keyspace: this.#keyspace }))?.json<KeyRecord>();
  }

  /** Resolves to the record of another server, if that was first. */
  create(record: KeyRecord): Promise<KeyRecord | undefined> {
    return this.#putIf([{ key: this.#key, end: undefined, target: 'version', relation: 'equal', operand: 0 }], record);
  }

  async replace(record: KeyRecord): Promise<void> {
    await this.#putIf([], record);
  }

  async delete(): Promise<void> {
    await this.#client.delete(this.#key, { keyspace: this.#keyspace });
  }

  /** The command names the subject, so that the quota of visitors applies to it. */
  #putIf(compares: readonly Compare[], record: KeyRecord): Promise<KeyRecord | undefined> {
    const [key, keyspace, owner] = [this.#key, this.#keyspace, this.#owner];
    const put = putOperation(key, utf8Encode(JSON.stringify(record)), { ttlMs: REMEMBERED_MS, keepTtl: true });
    const operation = {
      kind: 'txn',
      compares,
      success: [put],
      failure: [rangeOperation({ key, end: undefined })],
    } as const;
    const command = { keyspace, operation, ...(owner !== undefined && { owner }) };
    const to = keyDestination(keyspace, key);
    return this.#caller.send(
      { mode: 'write', name: 'recording the Idempotency-Key', command, to, options: undefined },
      ({ answers: [answer] }) => {
        const other = answer?.kind === 'range' ? answer.kvs[0] : undefined;
        return other && (JSON.parse(utf8Decode(other.value)) as KeyRecord);
      },
    );
  }
}
