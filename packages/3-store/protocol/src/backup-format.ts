import {
  blob,
  type Codec,
  concat,
  crc32c,
  encode,
  hex,
  list,
  oneOf,
  refine,
  rest,
  struct,
  trailing,
  u32,
  union,
  utf8,
  utf8Encode,
  varint,
  withoutZeroRuns,
} from '@flotilla/bytes/internal';
import { KEYSPACE_MOVES, type KeyspaceMove, VSHARD_COUNT } from '@flotilla/routing/internal';
import { QUALIFIED_KEY } from './qualified-keys.js';

/*
 * A backup file is a preamble followed by blocks. A block has a kind byte, a u32 length, the content, and a CRC32C of
 * these. Each checksum continues from that of the previous block, so a damaged, missing or moved block is detected. See
 * docs/internals/disk-format.md.
 */

/** This version cannot say where keyspaces have moved. */
export const EXPIRY_BACKUP_VERSION = 2;
/** This version cannot hold tenants. */
export const KEYSPACES_BACKUP_VERSION = 3;
/**
 * The highest version that this build reads. Its tenants may be of named databases, and their pages lack their runs of
 * zeros.
 */
export const BACKUP_VERSION = 5;
/** The first eight bytes of a backup. */
export const BACKUP_MAGIC = 'FLOTBACK';
/** Magic, version, and a checksum of both: the same in all versions. */
export const PREAMBLE_BYTES = 16;
/** Kind and length. */
export const BLOCK_HEAD_BYTES = 5;
/** The maximum content of a block: a page of pairs, plus one pair. */
export const BLOCK_BYTES_MAX = 4_194_304;

/** The tags of the blocks. Never change or reuse one. */
export const BlockKind = { Cluster: 1, Group: 2, Pairs: 3, GroupEnd: 4, End: 5, Tenant: 6, PackedPages: 7 } as const;

const CLUSTER_ID_BYTES = 16;
const TEXT_BYTES_MAX = 256;

/** The description of the cluster that precedes the data. */
export interface BackupHead {
  /** 32 hexadecimal digits. */
  readonly clusterId: string;
  /** When the backup was begun, in ms since 1970. */
  readonly time: number;
  /** The release that wrote it. */
  readonly software: string;
  readonly replicationFactor: number;
  /** All data groups, ascending. */
  readonly groups: readonly number[];
  /** The group of each vShard. */
  readonly vshards: readonly number[];
  /** Absent if no keyspace has moved. */
  readonly keyspaces?: readonly KeyspaceMove[] | undefined;
  /** Whether its groups have a file for each tenant. The version of the file says so. */
  readonly hasTenants?: boolean;
  /** Whether it may also have named databases beside keys. The version says that too. */
  readonly hasDatabases?: boolean;
}

/** The first bytes of a backup. */
export function encodePreamble(version: number): Uint8Array {
  const start = concat([utf8Encode(BACKUP_MAGIC), encode(u32, version)]);
  return concat([start, encode(u32, crc32c(start))]);
}

/** The checksum that an intact preamble holds. The checksum of the first block continues from it. */
export function preambleChecksum(preamble: Uint8Array): number {
  return crc32c(preamble, 0, 0, PREAMBLE_BYTES - 4);
}

/** The content of a block of kind `Cluster`. */
export const HEAD: Codec<BackupHead> = /* @__PURE__ */ (() =>
  refine(
    struct<Omit<BackupHead, 'hasTenants' | 'hasDatabases'>>({
      clusterId: hex(CLUSTER_ID_BYTES),
      time: varint,
      software: utf8(TEXT_BYTES_MAX),
      replicationFactor: varint,
      groups: list(varint),
      vshards: list(varint),
      keyspaces: trailing(KEYSPACE_MOVES),
    }),
    ({ groups, vshards, keyspaces = [] }) => {
      const isAscending = groups.every((group, at) => group > (groups[at - 1] ?? 0));
      if (groups.length === 0 || !isAscending) return 'groups do not ascend from 1';
      if (keyspaces.some(({ child }) => !groups.includes(child)))
        return 'keyspaces have moved to a group that is missing';
      const isComplete = vshards.length === VSHARD_COUNT && vshards.every((group) => groups.includes(group));
      return isComplete ? undefined : `not every one of the ${VSHARD_COUNT} vShards has a group`;
    },
  ))();

/** The content of a block of kind `Group`. */
export const GROUP_START: Codec<{ group: number; revision: number }> = /* @__PURE__ */ struct({
  group: varint,
  revision: varint,
});

/**
 * Whether a backup shows all groups at one moment. If not, the reason: it was made with `consistency: 'stale'`; its
 * servers or its program were too old to look for a moment; the servers could not find or keep a moment; or each of
 * its tenants is a moment of its own.
 */
export type Exactness = 'exact' | 'stale' | 'older-servers' | 'older-program' | 'no-moment' | 'tenants';

/** The content of a block of kind `GroupEnd`. An empty block means `older-program`. */
export const GROUP_END: Codec<Exactness> = /* @__PURE__ */ oneOf('exactness', [
  'older-program',
  'exact',
  'stale',
  'older-servers',
  'no-moment',
  'tenants',
]);

/** A step in the copy of a tenant's file. These follow the pairs of its group. */
export type TenantBlock =
  /**
   * Begins a file. One that was begun before and has not ended is dropped. Each `key` is qualified.
   */
  | { readonly kind: 'begin'; readonly key: string }
  /** Whole pages from this one on, counted from 1. They replace any that came before. */
  | { readonly kind: 'pages'; readonly page: number; readonly bytes: Uint8Array }
  /** `record` takes the place of the one among the pairs. `size` is in bytes. */
  | { readonly kind: 'end'; readonly size: number; readonly record: Uint8Array }
  /** No member had a good copy. */
  | { readonly kind: 'damaged'; readonly key: string }
  /** The record of an idempotency key that came after the pairs. A file may have its command. See `StoredPair`. */
  | { readonly kind: 'laterPair'; readonly key: Uint8Array; readonly expiresAt: number; readonly value: Uint8Array };

/** The content of a block of kind `Tenant`. */
export const TENANT_BLOCK: Codec<TenantBlock> = /* @__PURE__ */ union('block of a tenant', {
  begin: [0, { key: QUALIFIED_KEY }],
  pages: [1, { page: varint, bytes: rest }],
  end: [2, { size: varint, record: rest }],
  damaged: [3, { key: QUALIFIED_KEY }],
  laterPair: [4, { key: /* @__PURE__ */ blob(), expiresAt: varint, value: rest }],
});

/** The content of a block of kind `PackedPages`, which stands for a `Tenant` block of the kind `pages`. */
export const PACKED_PAGES: Codec<{ readonly page: number; readonly bytes: Uint8Array }> = /* @__PURE__ */ struct({
  page: varint,
  bytes: /* @__PURE__ */ withoutZeroRuns(BLOCK_BYTES_MAX),
});
