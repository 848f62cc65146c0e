import type { PinnedSnapshot } from '@flotilla/cluster';
import type { KvStateMachine, StoreContents } from '@flotilla/kv';
import { type DiskFile, readOrZeros } from '@flotilla/storage/internal';
import { readPages } from '../files/read-pages.js';
import type { TenantFiles } from '../files/tenant-files.js';
import type { LargeChange } from '../format/large-change.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { encodeFrames, framesOfDatabases, type SnapshotFrame } from '../format/snapshot-frames.js';
import { keyAfterTenant, recordsPrefixOf, tenantOfStoredKey, vshardOfTenant } from '../format/tenant-record.js';
import { leftFoldersOf, tenantsInFolder } from '../split/files-of-vshards.js';
import type { TenantReplica } from './tenant-replica.js';

const PIECE_PAGES = 64;
/** The keys that are looked up in one walk of the store. */
const KEYS_AT_ONCE = 256;

/**
 * Pins the records and the large changes, and reads the files later, while they change. The receiver applies the log
 * from the snapshot's index, as after a crash.
 *
 * @param base It leaves out the tenants that have not changed after this revision of the store; 0: none
 */
export function pinSnapshot(
  keys: KvStateMachine,
  files: TenantFiles,
  { large, directory }: Pick<TenantReplica, 'large' | 'directory'>,
  base: number,
): PinnedSnapshot {
  const [store, ofStore, largeChanges] = [keys.store, keys.snapshot(), large.all];
  const [contents, { databases }, { splits }] = [store.pinContents(), directory, store];
  // A checkpoint removes the file of a change that has ended. An open file can still be read.
  const staged = largeChanges.map((change) => files.disk.open(large.pathOf(change)));
  function* frames(): Generator<SnapshotFrame, void, undefined> {
    if (base > 0) yield { kind: 'partial' };
    yield* framesOfDatabases(databases);
    // A large change goes on writing its file after it has changed the record.
    const hasLeft = (key: string): boolean => !splits.isEmpty && splits.hasLeft(vshardOfTenant(key));
    const changing = new Set(largeChanges.map(({ key }) => key));
    for (const database of databases)
      for (const { key, revision } of tenantsIn(contents, recordsPrefixOf(database)))
        if ((revision > base || changing.has(key)) && !hasLeft(key)) yield* framesOfTenant(files, key);
    // A voter that gets the fork in this snapshot founds the child from these.
    for (const folder of leftFoldersOf(files, splits))
      for (const key of tenantsInFolder(files, folder)) yield* framesOfTenant(files, key);
    for (const [at, change] of largeChanges.entries()) yield* framesOfChange(staged[at], change);
    yield { kind: 'end', largeChanges };
  }
  return {
    async *read() {
      yield* encodeFrames(frames());
      yield* ofStore.read();
    },
    release() {
      for (const file of staged) file?.[Symbol.dispose]();
      store.unpin(contents.pin);
      ofStore.release();
    },
  };
}

/**
 * With the revision of their last change, which may be after the snapshot's. It may also yield tenants that had been
 * removed before. A walk of the store does not outlast a turn.
 */
function* tenantsIn(
  { index }: StoreContents,
  prefix: string,
): Generator<{ key: string; revision: number }, void, undefined> {
  for (let from = prefix; ;) {
    const stored: (readonly [key: string, revision: number])[] = [];
    for (const { key, mod } of index.newestFrom(from))
      if (!key.startsWith(prefix) || stored.push([key, mod]) === KEYS_AT_ONCE) break;
    if (stored.length === 0) return;
    for (const [each, revision] of stored) {
      const key = tenantOfStoredKey(each);
      if (key !== undefined) yield { key, revision };
      from = keyAfterTenant(each);
    }
  }
}

/** The replay brings all pages that the file gains meanwhile, and removes a file that is missing now. */
function* framesOfTenant(files: TenantFiles, key: string): Generator<SnapshotFrame, void, undefined> {
  using file = files.disk.open(files.pathsOf(key).file);
  if (file === undefined) return;
  const pages = Math.ceil(file.size / PAGE_BYTES);
  yield { kind: 'tenant', key };
  for (let page = 1; page <= pages; page += PIECE_PAGES) {
    const bytes = new Uint8Array(Math.min(PIECE_PAGES, pages + 1 - page) * PAGE_BYTES);
    yield { kind: 'packedPiece', page, bytes: readPages(file, page, bytes) };
  }
  yield { kind: 'tenantEnd', pages };
}

function* framesOfChange(
  file: DiskFile | undefined,
  { version, ends, progress }: LargeChange,
): Generator<SnapshotFrame, void, undefined> {
  for (let chunk = progress?.done ?? 0; chunk < ends.length; chunk++) {
    const [offset = 0, end = 0] = [ends[chunk - 1], ends[chunk]];
    yield { kind: 'staged', version, offset, bytes: readOrZeros(file, offset, new Uint8Array(end - offset)) };
  }
}
