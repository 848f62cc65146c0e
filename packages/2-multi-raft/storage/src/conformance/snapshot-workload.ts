import { concat, crc32c, equals } from '@flotilla/bytes';
import type { Runtime } from '@flotilla/runtime';
import type { SnapshotStore, StoredSnapshot } from '../snapshot-store.js';
import { JOINT_CONFIGURATION, markAt } from './log-workload.js';
import { check, equal } from './suite.js';

/** A clock that stands still. */
export const STILL: Pick<Runtime, 'now'> = { now: () => 0 };

/** Stores a complete snapshot, in pieces of 64 KiB. */
export async function put(
  store: SnapshotStore,
  group: number,
  index: number,
  content: Uint8Array,
): Promise<StoredSnapshot> {
  const writer = await store.create(group, markAt(index, 2, JOINT_CONFIGURATION));
  for (let at = 0; at < content.length; at += 65_536) await writer.write(content.slice(at, at + 65_536));
  equal(writer.offset, content.length, 'offset');
  return writer.commit({ size: content.length, checksum: crc32c(content) });
}

/** Fails unless the snapshot has this content from `offset` on. */
export async function expectContent(
  store: SnapshotStore,
  stored: StoredSnapshot,
  content: Uint8Array,
  offset: number,
): Promise<void> {
  const read = await drain(store.read(stored, { offset }));
  check(
    equals(read, content.subarray(offset)),
    `the content of ${stored.group}@${stored.index} from ${offset} differs`,
  );
}

/** All pieces as one array. */
export async function drain(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const list: Uint8Array[] = [];
  for await (const piece of pieces) list.push(piece);
  return concat(list);
}

/** `group@index` of each snapshot. */
export function outline(list: readonly StoredSnapshot[]): string[] {
  return list.map(({ group, index }) => `${group}@${index}`);
}

/** Content that differs by seed. */
export function bytesOf(length: number, seed: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (at * 13 + (at >> 8) + seed) & 0xff);
}
