import { aborted, limitExceeded } from '@flotilla/errors/internal';
import { type BackupParts, backupParts } from '@flotilla/kv/internal/backup';
import { BackupInput, type ChosenPoint } from '@flotilla/node/internal/server';
import { type RestoreProgress, type StoredPair, toOneByteString } from '@flotilla/protocol/internal';
import { type TemporaryFolder, temporaryFolderFor } from './temporary-folder.js';

/** The selected pairs are held in memory. */
const SELECTED_BYTES_MAX = 1_073_741_824;
/** What a pair takes there beside its key and its value, roughly. */
const PAIR_OVERHEAD_BYTES = 500;

export type SavedPair = Pick<StoredPair, 'value' | 'lease' | 'expiresAt'>;

/** Some pairs of a backup. */
export interface Selection {
  /** By their stored keys, as one-byte strings. */
  readonly pairs: ReadonlyMap<string, SavedPair>;
  /** The time of the point, or that at which the file was begun, in ms since 1970. */
  readonly backupAtMs: number;
  readonly clusterId: string;
}

interface Wanted {
  /** How the stored keys begin, as one-byte strings. */
  readonly prefixes: readonly string[];
  /** Narrows them. */
  readonly isWanted?: (key: string) => boolean;
  /** Whether another selection follows, for which a stream must be kept. */
  readonly isFollowed?: boolean;
}

interface Reading {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: RestoreProgress) => void;
}

/** Takes pairs out of a backup file, which is read whole, or out of a point, of which only their ranges are read. */
export class SavedPairs implements AsyncDisposable {
  /** For messages. */
  readonly name: string;
  readonly #from: BackupInput | ChosenPoint;
  readonly #reading: Reading;
  readonly #folder: TemporaryFolder;

  private constructor(source: string | ChosenPoint, from: BackupInput | ChosenPoint, reading: Reading) {
    this.name = typeof source === 'string' ? source : source.name;
    this.#folder = temporaryFolderFor(source);
    this.#from = from;
    this.#reading = reading;
  }

  /** Rejects as `BackupInput.open` does. */
  static async open(source: string | ChosenPoint, reading: Reading): Promise<SavedPairs> {
    return new SavedPairs(source, typeof source === 'string' ? await BackupInput.open(source) : source, reading);
  }

  /** Rejects as `backupParts` does, and with LimitExceeded. */
  async select(wanted: Wanted): Promise<Selection> {
    const { prefixes, isWanted = () => true } = wanted;
    const pairs = new Map<string, SavedPair>();
    let [backupAtMs, clusterId, bytes] = [0, '', 0];
    let current = { group: -1, keys: [] as string[], bytesBefore: 0 };
    for await (const part of this.#parts(wanted)) {
      if (this.#reading.signal.aborted) throw aborted('nothing was restored', { outcome: 'definite' });
      // In a stream, the whole backup or its current group may begin again.
      if (part.kind === 'head') {
        pairs.clear();
        ({ time: backupAtMs, clusterId } = part.head);
        [bytes, current] = [0, { group: -1, keys: [], bytesBefore: 0 }];
      } else if (part.kind === 'group') {
        if (part.group === current.group) {
          for (const key of current.keys) pairs.delete(key);
          bytes = current.bytesBefore;
        }
        current = { group: part.group, keys: [], bytesBefore: bytes };
      }
      for (const { key: stored, value, lease, expiresAt } of part.kind === 'pairs' ? part.pairs : []) {
        const key = toOneByteString(stored);
        if (!prefixes.some((prefix) => key.startsWith(prefix)) || !isWanted(key)) continue;
        bytes += key.length + value.length + PAIR_OVERHEAD_BYTES;
        if (bytes > SELECTED_BYTES_MAX) throw tooMuch(bytes);
        pairs.set(key, { value: new Uint8Array(value), lease, ...(expiresAt !== undefined && { expiresAt }) });
        current.keys.push(key);
      }
    }
    return { pairs, backupAtMs, clusterId };
  }

  #parts({ prefixes, isFollowed = false }: Wanted): BackupParts {
    const onProgress = (doneBytes: number, totalBytes: number | undefined): void =>
      this.#reading.onProgress?.({ stage: 'reading', doneBytes, totalBytes });
    if (this.#from instanceof BackupInput)
      return this.#from.parts(onProgress, isFollowed ? this.#folder.path : undefined);
    return backupParts(this.#from.bytes({ prefixes, wantsPages: () => false, onProgress }), this.name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#from instanceof BackupInput) await this.#from[Symbol.asyncDispose]();
    this.#folder[Symbol.dispose]();
  }
}

function tooMuch(bytes: number): Error {
  const message = 'the keys to restore take more than 1 GiB of memory. Restore them in parts, with longer prefixes';
  return limitExceeded('the bytes of the keys to restore', SELECTED_BYTES_MAX, bytes, message);
}
