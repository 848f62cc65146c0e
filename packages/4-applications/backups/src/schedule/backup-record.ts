import {
  type Codec,
  decode,
  encode,
  equals,
  list,
  optional,
  struct,
  toHex,
  utf8,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { type IndexName, randomToken } from '../format/object-names.js';
import type { IndexNumbers } from '../writer/run-output.js';
import { type BackupNotes, NOTES, notesOf, ORIGIN, withFormers } from './backup-notes.js';
import { KEYS, type LockedKeys, type RecordKeys } from './record-keys.js';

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
  /** A restored cluster has the record of its predecessor, until it writes its own. */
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

export const RECORD: Codec<BackupRecord> = versioned(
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

export async function readRecord(keys: RecordKeys, signal: AbortSignal): Promise<BackupRecord> {
  return recordOf(keys.clusterId, await readKey(keys, KEYS.record, RECORD, signal));
}

export interface BackupState {
  readonly record: BackupRecord;
  readonly notes: BackupNotes;
}

export async function readState(keys: RecordKeys, signal: AbortSignal): Promise<BackupState> {
  // A writer stores the notes before it deletes the origin or changes the record, so they are read last.
  const [record, origin] = await Promise.all([
    readKey(keys, KEYS.record, RECORD, signal),
    readKey(keys, KEYS.origin, ORIGIN, signal),
  ]);
  const notes = await readKey(keys, KEYS.notes, NOTES, signal);
  return { record: recordOf(keys.clusterId, record), notes: notesOf(keys.clusterId, { record, notes, origin }) };
}

async function readKey<T>(keys: RecordKeys, key: string, codec: Codec<T>, signal: AbortSignal): Promise<T | undefined> {
  const value = await keys.get(key, signal);
  return value && decode(codec, value, malformed(`the key ${key}`));
}

function recordOf(clusterId: string, stored: BackupRecord | undefined): BackupRecord {
  if (stored?.clusterId === clusterId) return stored;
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
  #notes: BackupNotes;
  #areNotesStored = false;
  readonly #keys: LockedKeys;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;

  constructor({ record, notes }: BackupState, parts: { lock: LockedKeys; runtime: Runtime; signal: AbortSignal }) {
    this.#current = record;
    this.#notes = notes;
    this.#keys = parts.lock;
    this.#runtime = parts.runtime;
    this.#signal = parts.signal;
  }

  get current(): BackupRecord {
    return this.#current;
  }

  get notes(): BackupNotes {
    return this.#notes;
  }

  /** The first call also stores the notes that were made from the keys of a predecessor. */
  async note(changes: Partial<BackupNotes>): Promise<void> {
    const notes = { ...this.#notes, ...changes };
    const bytes = encode(NOTES, notes);
    if (this.#areNotesStored && equals(bytes, encode(NOTES, this.#notes))) return;
    await this.#keys.put(KEYS.notes, bytes, this.#signal);
    if (!this.#areNotesStored) await this.#keys.delete(KEYS.origin, this.#signal);
    [this.#notes, this.#areNotesStored] = [notes, true];
  }

  /** Leaves the folder to the other cluster. */
  async moveToNewFolder(): Promise<void> {
    const [{ clusterId, folder }, { to, formers }] = [this.#current, this.#notes];
    await this.note({ formers: withFormers(formers, { to, folder }) });
    await this.#change({ folder: `${clusterId}-${toHex(this.#runtime.randomBytes(4))}` });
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
    // The record of a predecessor may be all that names it.
    await this.note({});
    await this.#keys.put(KEYS.record, encode(RECORD, record), this.#signal);
    this.#current = record;
  }
}
