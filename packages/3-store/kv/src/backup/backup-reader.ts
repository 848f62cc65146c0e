import { ByteReader, compare, concat, crc32c, decode, MalformedBytes } from '@flotilla/bytes/internal';
import { ACCESS_STATE, type AccessState } from '@flotilla/cluster/internal';
import { FlotillaError, incompatibleVersion, invalidArgument } from '@flotilla/errors/internal';
import {
  BACKUP_MAGIC,
  BACKUP_VERSION,
  type BackupHead,
  BLOCK_BYTES_MAX,
  BLOCK_HEAD_BYTES,
  BlockKind,
  contentsOfBackup,
  type Exactness,
  GROUP_END,
  GROUP_START,
  HEAD,
  PREAMBLE_BYTES,
  preambleChecksum,
  readStoredPairs,
  type StoredPair,
  PACKED_PAGES,
  TENANT_BLOCK,
  type TenantBlock,
} from '@flotilla/protocol/internal';

/**
 * A part of a backup. The head comes first, then each group with its pairs. In a streamed backup, the head or the
 * current group may be repeated, which discards everything since its first occurrence.
 */
export type BackupPart =
  | { readonly kind: 'head'; readonly head: BackupHead }
  | { readonly kind: 'group'; readonly group: number; readonly revision: number }
  /** Views of the block: copy them to keep them. */
  | { readonly kind: 'pairs'; readonly pairs: readonly StoredPair[] }
  | { readonly kind: 'tenant'; readonly block: TenantBlock };

/** What is known of a backup only at its end. */
interface BackupEnd {
  /** Token keys and revocations; undefined if the backup was made without them. */
  readonly access: AccessState | undefined;
  readonly exactness: Exactness;
}

export type BackupParts = AsyncGenerator<BackupPart, BackupEnd, undefined>;

interface Block {
  readonly kind: number;
  readonly content: Uint8Array;
}

/**
 * Reads a backup from chunks of any size, and holds one block in memory. Each part is validated before it is yielded,
 * and the whole backup when the iteration ends.
 *
 * Throws InvalidArgument if the file is not a backup, IncompatibleVersion for a later version, StorageCorrupt with the
 * offset for a damaged or incomplete one.
 *
 * @param name - The file name, for errors
 */
export async function* backupParts(chunks: AsyncIterable<Uint8Array>, name: string): BackupParts {
  const bytes = new BackupBytes(chunks, name);
  try {
    return yield* parts(bytes, await bytes.preamble());
  } catch (error) {
    if (error instanceof MalformedBytes) throw bytes.damaged(error.message);
    throw error;
  } finally {
    await bytes.close();
  }
}

/** Like `backupParts`, but returns only the token keys and revocations. */
export async function* readBackup(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<BackupPart, AccessState | undefined, undefined> {
  return (yield* backupParts(chunks, name)).access;
}

async function* parts(bytes: BackupBytes, version: number): BackupParts {
  const contents = contentsOfBackup(version);
  const { hasTenants = false } = contents;
  /** Groups that have not ended yet, the next one last; undefined before the head. */
  let due: number[] | undefined;
  /** The group that has begun, its last key, and the kind of its last block of a tenant. */
  let open: { readonly revision: number; last: Uint8Array; tenant?: TenantBlock['kind'] } | undefined;
  let exactness: Exactness = 'exact';
  for (;;) {
    const { kind, content } = await bytes.next();
    if (kind === BlockKind.Cluster) {
      const head = decode(HEAD, content);
      [due, open, exactness] = [head.groups.toReversed(), undefined, 'exact'];
      yield { kind: 'head', head: { ...head, ...contents } };
    } else if (kind === BlockKind.Group && due !== undefined) {
      const { group, revision } = decode(GROUP_START, content);
      if (group !== due.at(-1)) throw bytes.damaged(`unexpected group ${group}`);
      open = { revision, last: new Uint8Array(0) };
      yield { kind: 'group', group, revision };
    } else if (kind === BlockKind.Pairs && open !== undefined && open.tenant === undefined) {
      const pairs = [...readStoredPairs(content)];
      for (const pair of pairs) {
        if (compare(pair.key, open.last) <= 0 || !isPossible(pair, open.revision))
          throw bytes.damaged('impossible pair');
        open.last = pair.key;
      }
      yield { kind: 'pairs', pairs };
    } else if ((kind === BlockKind.Tenant || kind === BlockKind.PackedPages) && open !== undefined && hasTenants) {
      const block: TenantBlock =
        kind === BlockKind.Tenant ? decode(TENANT_BLOCK, content) : { kind: 'pages', ...decode(PACKED_PAGES, content) };
      const isInFile = open.tenant === 'begin' || open.tenant === 'pages';
      if (!isInFile && (block.kind === 'pages' || block.kind === 'end')) throw bytes.damaged('pages of no tenant');
      open.tenant = block.kind;
      yield { kind: 'tenant', block };
    } else if (kind === BlockKind.GroupEnd && open !== undefined) {
      if (exactness === 'exact') exactness = content.length === 0 ? 'older-program' : decode(GROUP_END, content);
      due?.pop();
      open = undefined;
    } else if (kind === BlockKind.End && due?.length === 0) {
      await bytes.end();
      return { access: content.length === 0 ? undefined : decode(ACCESS_STATE, content), exactness };
    } else throw bytes.damaged(`unexpected block ${kind}`);
  }
}

function isPossible(pair: StoredPair, revision: number): boolean {
  const { createRevision, modRevision, version, lease, expiresAt } = pair;
  if (lease !== 0 && expiresAt !== undefined) return false;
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

  /** Resolves to the version. @throws InvalidArgument, IncompatibleVersion, StorageCorrupt */
  async preamble(): Promise<number> {
    const bytes = await this.#peek(PREAMBLE_BYTES);
    const isOurs = [...BACKUP_MAGIC].every((character, at) => bytes[at] === character.charCodeAt(0));
    if (!isOurs) throw notABackup(this.#name, bytes.length === 0);
    if (bytes.length < PREAMBLE_BYTES) throw this.damaged('it ends in the middle');
    const reader = new ByteReader(bytes, BACKUP_MAGIC.length);
    const version = reader.u32();
    this.#checksum = preambleChecksum(bytes);
    if (reader.u32() !== this.#checksum) throw this.damaged('the checksum differs');
    if (version > BACKUP_VERSION) throw newerBackup(this.#name, version);
    if (version === 0) throw this.damaged('version 0');
    this.#take(PREAMBLE_BYTES);
    return version;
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

  /** Checks that no bytes follow. */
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

  /** Returns the next bytes without consuming them; fewer at the end of the file. */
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
      this.#rest = concat(chunks, have);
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

function notABackup(name: string, isEmpty: boolean): FlotillaError {
  const why = isEmpty ? 'it is empty' : `it does not begin with ${BACKUP_MAGIC}`;
  return invalidArgument('file', `${name} is not a backup of Flotilla: ${why}`);
}

function newerBackup(name: string, version: number): FlotillaError {
  const message = `the backup ${name} has format version ${version}, this program reads up to ${BACKUP_VERSION}. Use a newer one`;
  return incompatibleVersion(String(BACKUP_VERSION), String(version), message);
}
