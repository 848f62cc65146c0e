import { ByteReader, compare, crc32c, MalformedBytes } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import { readStoredPairs, type StoredPair } from '../protocol/group-export.js';
import {
  BACKUP_MAGIC,
  BACKUP_VERSION,
  BLOCK_BYTES_MAX,
  BLOCK_HEAD_BYTES,
  type BackupHead,
  BlockKind,
  decodeHead,
  decodeNumbers,
  PREAMBLE_BYTES,
  preambleChecksum,
} from './backup-format.js';

/** A part of a backup, in the order in which they come: one head, then for each group its beginning and its pairs. */
export type BackupPart =
  | { readonly kind: 'head'; readonly head: BackupHead }
  | { readonly kind: 'group'; readonly group: number; readonly revision: number }
  /** Views of the block: copy them to keep them. */
  | { readonly kind: 'pairs'; readonly pairs: readonly StoredPair[] };

interface Block {
  readonly kind: number;
  readonly content: Uint8Array;
}

/**
 * Reads a backup from its bytes, cut anywhere, in memory for one block. Every part was checked when it is given out,
 * and the whole once the iteration ends.
 *
 * Throws InvalidArgument if the file is not a backup, IncompatibleVersion for a later version, StorageCorrupt with the
 * offset for a damaged or incomplete one.
 *
 * @param name - Of the file, for errors
 */
export async function* readBackup(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<BackupPart, void, undefined> {
  const bytes = new BackupBytes(chunks, name);
  try {
    await bytes.preamble();
    yield* parts(bytes);
  } catch (error) {
    if (error instanceof MalformedBytes) throw bytes.damaged(error.message);
    throw error;
  } finally {
    await bytes.close();
  }
}

async function* parts(bytes: BackupBytes): AsyncGenerator<BackupPart, void, undefined> {
  const head = decodeHead(await bytes.block(BlockKind.Cluster));
  yield { kind: 'head', head };
  for (const group of head.groups) {
    const [number, revision = 0] = decodeNumbers(await bytes.block(BlockKind.Group), 2);
    if (number !== group) throw bytes.damaged(`group ${number} stands where group ${group} belongs`);
    yield { kind: 'group', group, revision };
    let last: Uint8Array = new Uint8Array(0);
    for (;;) {
      const block = await bytes.next();
      if (block.kind === BlockKind.GroupEnd) break;
      if (block.kind !== BlockKind.Pairs) throw bytes.damaged(`unexpected block ${block.kind}`);
      const pairs = [...readStoredPairs(block.content)];
      for (const pair of pairs) {
        if (compare(pair.key, last) <= 0 || !isPossible(pair, revision)) throw bytes.damaged('impossible pair');
        last = pair.key;
      }
      yield { kind: 'pairs', pairs };
    }
  }
  await bytes.block(BlockKind.End);
  await bytes.end();
}

function isPossible({ createRevision, modRevision, version }: StoredPair, revision: number): boolean {
  return createRevision >= 1 && createRevision <= modRevision && modRevision <= revision && version >= 1;
}

/** The bytes of a file, block by block, each checked. */
class BackupBytes {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #name: string;
  #rest: Uint8Array = new Uint8Array(0);
  #offset = 0;
  #checksum = 0;

  constructor(chunks: AsyncIterable<Uint8Array>, name: string) {
    this.#source = chunks[Symbol.asyncIterator]();
    this.#name = name;
  }

  /** @throws InvalidArgument, IncompatibleVersion, StorageCorrupt */
  async preamble(): Promise<void> {
    const bytes = await this.#peek(PREAMBLE_BYTES);
    const isOurs = [...BACKUP_MAGIC].every((character, at) => bytes[at] === character.charCodeAt(0));
    if (!isOurs) throw foreign(this.#name);
    if (bytes.length < PREAMBLE_BYTES) throw this.damaged('it ends in the middle');
    const reader = new ByteReader(bytes, BACKUP_MAGIC.length);
    const version = reader.u32();
    this.#checksum = preambleChecksum(bytes);
    if (reader.u32() !== this.#checksum) throw this.damaged('the checksum differs');
    if (version > BACKUP_VERSION) throw later(this.#name, version);
    if (version === 0) throw this.damaged('version 0');
    this.#take(PREAMBLE_BYTES);
  }

  /** The content of the next block, which must be of this kind. */
  async block(kind: number): Promise<Uint8Array> {
    const block = await this.next();
    if (block.kind !== kind) throw this.damaged(`block ${block.kind} stands where block ${kind} belongs`);
    return block.content;
  }

  async next(): Promise<Block> {
    const reader = new ByteReader(await this.#need(BLOCK_HEAD_BYTES));
    const kind = reader.u8();
    const length = reader.u32();
    if (length > BLOCK_BYTES_MAX) throw this.damaged(`a block of ${length} bytes`);
    const end = BLOCK_HEAD_BYTES + length;
    const bytes = await this.#need(end + 4);
    this.#checksum = crc32c(bytes, this.#checksum, 0, end);
    if (new ByteReader(bytes, end).u32() !== this.#checksum) throw this.damaged('the checksum differs');
    this.#take(end + 4);
    return { kind, content: bytes.subarray(BLOCK_HEAD_BYTES, end) };
  }

  /** Nothing may follow. */
  async end(): Promise<void> {
    if ((await this.#peek(1)).length > 0) throw this.damaged('bytes behind its end');
  }

  async close(): Promise<void> {
    await this.#source.return?.();
  }

  async #need(length: number): Promise<Uint8Array> {
    const bytes = await this.#peek(length);
    if (bytes.length < length) throw this.damaged('it ends in the middle');
    return bytes;
  }

  /** The next bytes, fewer where the file ends. */
  async #peek(length: number): Promise<Uint8Array> {
    if (this.#rest.length < length) {
      const chunks = [this.#rest];
      let have = this.#rest.length;
      while (have < length) {
        const { done, value } = await this.#source.next();
        if (done === true) break;
        chunks.push(value);
        have += value.length;
      }
      this.#rest = joined(chunks, have);
    }
    return this.#rest.subarray(0, length);
  }

  #take(length: number): void {
    this.#offset += length;
    this.#rest = this.#rest.subarray(length);
  }

  damaged(reason: string): FlotillaError<'StorageCorrupt'> {
    return new FlotillaError('StorageCorrupt', {
      message: `the backup ${this.#name} is damaged or incomplete at byte ${this.#offset}: ${reason}. Use another one`,
      details: { path: this.#name, offset: this.#offset, reason },
    });
  }
}

function joined(chunks: readonly Uint8Array[], length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}

function foreign(name: string): FlotillaError<'InvalidArgument'> {
  const reason = `${name} is not a backup of Flotilla: it does not begin with ${BACKUP_MAGIC}`;
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'file', reason } });
}

function later(name: string, version: number): FlotillaError<'IncompatibleVersion'> {
  return new FlotillaError('IncompatibleVersion', {
    message: `the backup ${name} has format version ${version}, this program reads up to ${BACKUP_VERSION}. Use a newer one`,
    details: { ours: String(BACKUP_VERSION), theirs: String(version) },
  });
}
