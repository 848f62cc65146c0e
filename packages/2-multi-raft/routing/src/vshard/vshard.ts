import { crc32c, utf8Encode } from '@flotilla/bytes/internal';
import { badArgument, invalidArgument, isBytes } from '@flotilla/errors/internal';

/** The number of vShards of a cluster. It can never change, because it determines the vShard of every key. */
export const VSHARD_COUNT = 1024;

const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/**
 * The vShard of a key: CRC32C of its hash tag modulo 1024. The hash tag is the text inside the first `{` … `}`, or the
 * whole key if there is none or it is empty. Keys with the same hash tag are in the same vShard. Text counts as UTF-8.
 *
 * @throws {FlotillaError} InvalidArgument unless the key is text or a Uint8Array
 */
export function vshardOfKey(key: Uint8Array | string): number {
  if (typeof key === 'string') return vshardOfKey(utf8Encode(key));
  if (!isBytes(key)) throw badArgument('key', 'be text or a Uint8Array', key);
  const open = key.indexOf(OPEN_BRACE);
  if (open >= 0) {
    const close = key.indexOf(CLOSE_BRACE, open + 1);
    if (close > open + 1) return crc32c(key, 0, open + 1, close) % VSHARD_COUNT;
  }
  return crc32c(key) % VSHARD_COUNT;
}

/**
 * The map of a new cluster: vShard i belongs to group 1 + (i mod `dataGroups`). Group 0 owns none.
 *
 * @throws {FlotillaError} InvalidArgument unless there are 1 to 1,024 data groups.
 */
export function uniformVshardMap(dataGroups: number): number[] {
  if (!Number.isInteger(dataGroups) || dataGroups < 1 || dataGroups > VSHARD_COUNT) {
    throw invalidArgument('dataGroups', `not an integer from 1 to ${VSHARD_COUNT}`, {
      message: `${dataGroups} data groups cannot share ${VSHARD_COUNT} vShards: give a number from 1 to ${VSHARD_COUNT}`,
    });
  }
  return Array.from({ length: VSHARD_COUNT }, (_, vshard) => 1 + (vshard % dataGroups));
}
