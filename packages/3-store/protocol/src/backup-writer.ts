import { ByteWriter, concat, crc32c, encode } from '@flotilla/bytes/internal';
import {
  BACKUP_VERSION,
  type BackupHead,
  BLOCK_HEAD_BYTES,
  BlockKind,
  encodePreamble,
  type Exactness,
  EXPIRY_BACKUP_VERSION,
  GROUP_END,
  GROUP_START,
  HEAD,
  KEYSPACES_BACKUP_VERSION,
  preambleChecksum,
  PACKED_PAGES,
  TENANT_BLOCK,
  type TenantBlock,
} from './backup-format.js';

/** A position in a backup to which the writer can rewind. */
export interface BackupMark {
  /** The length of the file at this position. */
  readonly length: number;
  readonly checksum: number;
}

/**
 * Encodes a backup piece by piece: the head, then for each group a start, pages of pairs and an end, then the end of
 * the backup. It keeps only the running checksum.
 */
export class BackupWriter {
  #length = 0;
  #checksum = 0;

  /** The current position, for `rewind`. */
  get mark(): BackupMark {
    return { length: this.#length, checksum: this.#checksum };
  }

  /** Resumes at a mark. The caller must truncate the file there. */
  rewind({ length, checksum }: BackupMark): void {
    this.#length = length;
    this.#checksum = checksum;
  }

  /** A second head makes readers drop all that came before it. */
  head(head: BackupHead): Uint8Array {
    if (this.#length > 0) return this.#block(BlockKind.Cluster, encode(HEAD, head));
    const ofKeys = head.keyspaces === undefined ? EXPIRY_BACKUP_VERSION : KEYSPACES_BACKUP_VERSION;
    const preamble = encodePreamble(head.hasTenants === true ? BACKUP_VERSION : ofKeys);
    this.#checksum = preambleChecksum(preamble);
    this.#length = preamble.length;
    return concat([preamble, this.#block(BlockKind.Cluster, encode(HEAD, head))]);
  }

  /** Before the end of the same group, this makes readers drop the pairs that the group had so far. */
  group(group: number, revision: number): Uint8Array {
    return this.#block(BlockKind.Group, encode(GROUP_START, { group, revision }));
  }

  /** @param pairs - As `writeStoredPair` writes them, in the order of stored keys */
  pairs(pairs: Uint8Array): Uint8Array {
    return this.#block(BlockKind.Pairs, pairs);
  }

  tenant(block: TenantBlock): Uint8Array {
    if (block.kind === 'pages') return this.#block(BlockKind.PackedPages, encode(PACKED_PAGES, block));
    return this.#block(BlockKind.Tenant, encode(TENANT_BLOCK, block));
  }

  groupEnd(exactness?: Exactness): Uint8Array {
    return this.#block(BlockKind.GroupEnd, exactness && encode(GROUP_END, exactness));
  }

  /** @param access - The token keys and revocations, as group 0 encodes them. */
  end(access?: Uint8Array): Uint8Array {
    return this.#block(BlockKind.End, access);
  }

  #block(kind: number, content: Uint8Array = new Uint8Array(0)): Uint8Array {
    const writer = new ByteWriter(BLOCK_HEAD_BYTES + content.length + 4);
    writer.u8(kind);
    writer.u32(content.length);
    writer.raw(content);
    this.#checksum = crc32c(writer.view(), this.#checksum);
    writer.u32(this.#checksum);
    this.#length += writer.length;
    return writer.take();
  }
}
