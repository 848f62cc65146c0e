import { ByteReader, ByteWriter, crc32c, fromHex, toHex } from '@flotilla/bytes';
import { VSHARD_COUNT } from '@flotilla/routing';

/*
 * A backup file: a preamble, then blocks. A block is a byte of kind, u32 length, content, and the CRC32C of these, which goes on from the checksum of
 * the block before: no block can be damaged, left out or moved unnoticed. See docs/backup.md.
 */

/** The version that this build writes, and the highest that it reads. */
export const BACKUP_VERSION = 1;
/** What the first eight bytes of a backup say. */
export const BACKUP_MAGIC = 'FLOTBACK';
/** Magic, version, and a checksum of both: the same in all versions. */
export const PREAMBLE_BYTES = 16;
/** Kind and length. */
export const BLOCK_HEAD_BYTES = 5;
/** Content of a block is never longer: a page of pairs, and one more pair. */
export const BLOCK_BYTES_MAX = 4_194_304;

/** Numbers of the kinds of blocks: stable, and never used again. */
export const BlockKind = { Cluster: 1, Group: 2, Pairs: 3, GroupEnd: 4, End: 5 } as const;

const CLUSTER_ID_BYTES = 16;
const TEXT_BYTES_MAX = 256;

/** What a backup says of its cluster, before the data. */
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
}

/** The preamble of a backup. */
export function encodePreamble(): Uint8Array {
  const writer = new ByteWriter(PREAMBLE_BYTES);
  for (const character of BACKUP_MAGIC) writer.u8(character.charCodeAt(0));
  writer.u32(BACKUP_VERSION);
  writer.u32(crc32c(writer.view()));
  return writer.take();
}

/** The checksum that a preamble holds, if it is whole; the first block goes on from it. */
export function preambleChecksum(preamble: Uint8Array): number {
  return crc32c(preamble, 0, 0, PREAMBLE_BYTES - 4);
}

/** The content of the block that begins a backup. */
export function encodeHead(head: BackupHead): Uint8Array {
  const writer = new ByteWriter(4 * VSHARD_COUNT);
  writer.raw(fromHex(head.clusterId));
  writer.varint(head.time);
  writer.string(head.software);
  writer.varint(head.replicationFactor);
  for (const list of [head.groups, head.vshards]) {
    writer.varint(list.length);
    for (const group of list) writer.varint(group);
  }
  return writer.take();
}

/** Reads it. @throws MalformedBytes */
export function decodeHead(bytes: Uint8Array): BackupHead {
  const reader = new ByteReader(bytes);
  const list = (): number[] => Array.from({ length: reader.count(1) }, () => reader.varint());
  const head: BackupHead = {
    clusterId: toHex(reader.raw(CLUSTER_ID_BYTES)),
    time: reader.varint(),
    software: reader.string(TEXT_BYTES_MAX),
    replicationFactor: reader.varint(),
    groups: list(),
    vshards: list(),
  };
  reader.end();
  if (head.groups.length === 0 || !head.groups.every((group, at) => group > (head.groups[at - 1] ?? 0))) {
    reader.fail('groups do not ascend from 1');
  }
  if (head.vshards.length !== VSHARD_COUNT || !head.vshards.every((group) => head.groups.includes(group))) {
    reader.fail(`not every one of the ${VSHARD_COUNT} vShards has a group`);
  }
  return head;
}

/** Numbers in a row, as the small blocks have them. */
export function encodeNumbers(...numbers: readonly number[]): Uint8Array {
  const writer = new ByteWriter(8 * numbers.length);
  for (const number of numbers) writer.varint(number);
  return writer.take();
}

/** Reads this many numbers, and nothing behind them. @throws MalformedBytes */
export function decodeNumbers(bytes: Uint8Array, count: number): readonly number[] {
  const reader = new ByteReader(bytes);
  const numbers = Array.from({ length: count }, () => reader.varint());
  reader.end();
  return numbers;
}
