import { type BytesLike, bytesOf } from '@flotilla/client/internal';
import { vshardOfKey as vshardOfBytes } from '@flotilla/routing';

/**
 * The vShard of a key in keyspace 0, from 0 to 1023. Keys with the same hash tag, such as `{user:7}/name` and
 * `{user:7}/mail`, have the same vShard.
 *
 * @throws {FlotillaError} InvalidArgument unless the key is text or a Uint8Array
 */
export function vshardOfKey(key: BytesLike): number {
  return vshardOfBytes(bytesOf(key, 'key'));
}
