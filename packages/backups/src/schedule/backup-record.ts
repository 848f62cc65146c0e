import { toHex } from '@flotilla/bytes';
import { type Codec, decode, encode, list, optional, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';
import type { FlotillaClient, Keyspace, Lock } from '@flotilla/client';
import { inScope } from '@flotilla/client/internal';
import { malformed } from '@flotilla/errors/internal';
import { upkeepKeyspace } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { type IndexName, randomToken } from '../format/object-names.js';
import type { IndexNumbers } from '../writer/run-output.js';

const RECORD_KEY = 'backups/record';
const LOCK_NAME = 'backups';
/** Another member takes over so long after the writer was killed (ms). */
const LOCK_TTL_MS = 15_000;

export interface RecordedPoint {
  /** That of its index in the store. */
  readonly path: string;
  readonly timeMs: number;
  /** How many tenants it lacks, and the names of the first ones. */
  readonly lackedCount: number;
  readonly lacked: readonly string[];
}

/** What a cluster remembers of its automatic backups. */
export interface BackupRecord {
  /** A restored cluster has the record of its predecessor, and ignores it. */
  readonly clusterId: string;
  /** Its folder in the store. */
  readonly folder: string;
  /** Those of the newest index that is known to be in the store. */
  readonly number: number;
  readonly token: string;
  /** Stored before the next index is written. So the index of a crashed writer is known to be the cluster's own. */
  readonly nextToken: string | undefined;
  readonly lastPoint: RecordedPoint | undefined;
  /** The time of the last complete point. */
  readonly lastGoodMs: number | undefined;
}

/** What tells the points of a running cluster from those of others. */
export type OwnFolder = Pick<BackupRecord, 'folder' | 'number' | 'token' | 'nextToken'>;

const RECORD: Codec<BackupRecord> = versioned(
  1,
  struct<BackupRecord>({
    clusterId: utf8(),
    folder: utf8(),
    number: varint,
    token: utf8(),
    nextToken: optional(utf8()),
    lastPoint: optional(
      struct<RecordedPoint>({ path: utf8(), timeMs: varint, lackedCount: varint, lacked: list(utf8()) }),
    ),
    lastGoodMs: optional(varint),
  }),
);

/** Users see neither the record nor the lock there. */
function ownKeyspace(client: FlotillaClient, guard?: Lock): Keyspace {
  return inScope(client, { keyspace: upkeepKeyspace(1), guard });
}

/** Waits until this member is the one that writes backups. */
export function lockForWriting(client: FlotillaClient, signal: AbortSignal): Promise<Lock> {
  return ownKeyspace(client).lock(LOCK_NAME, { signal, ttlMs: LOCK_TTL_MS });
}

export async function readRecord(client: FlotillaClient, signal: AbortSignal): Promise<BackupRecord> {
  const pair = await ownKeyspace(client).get(RECORD_KEY, { signal });
  const record = pair && decode(RECORD, pair.value, malformed('the record of backups'));
  const { clusterId } = client;
  if (record?.clusterId === clusterId) return record;
  return {
    clusterId,
    folder: clusterId,
    number: 0,
    token: '',
    nextToken: undefined,
    lastPoint: undefined,
    lastGoodMs: undefined,
  };
}

/** Whether another cluster with the same id has written that index: one that was started from copies of the disks. */
export function isForeign(own: OwnFolder, { number, token }: IndexName): boolean {
  return number >= own.number && token !== (number === own.number ? own.token : own.nextToken);
}

/** The record, as the holder of the lock changes it. A change rejects once the lock is lost. */
export class HeldRecord implements IndexNumbers {
  #current: BackupRecord;
  readonly #keyspace: Keyspace;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;

  constructor(
    current: BackupRecord,
    parts: { client: FlotillaClient; lock: Lock; runtime: Runtime; signal: AbortSignal },
  ) {
    this.#current = current;
    this.#keyspace = ownKeyspace(parts.client, parts.lock);
    this.#runtime = parts.runtime;
    this.#signal = parts.signal;
  }

  get current(): BackupRecord {
    return this.#current;
  }

  /** Leaves the folder to the other cluster. */
  moveToNewFolder(): Promise<void> {
    return this.#change({ folder: `${this.#current.clusterId}-${toHex(this.#runtime.randomBytes(4))}` });
  }

  async claim(): Promise<Pick<IndexName, 'number' | 'token'>> {
    const { number, nextToken = randomToken(this.#runtime) } = this.#current;
    await this.#change({ nextToken });
    return { number: number + 1, token: nextToken };
  }

  confirm({ number, token }: IndexName): Promise<void> {
    return this.#change({ number, token, nextToken: undefined });
  }

  notePoint(lastPoint: RecordedPoint): Promise<void> {
    return this.#change({ lastPoint, ...(lastPoint.lackedCount === 0 && { lastGoodMs: lastPoint.timeMs }) });
  }

  async #change(changes: Partial<BackupRecord>): Promise<void> {
    const record = { ...this.#current, ...changes };
    await this.#keyspace.put(RECORD_KEY, encode(RECORD, record), { signal: this.#signal });
    this.#current = record;
  }
}
