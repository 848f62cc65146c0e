import { ByteWriter, crc32c } from '@flotilla/bytes';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { memoryDisk } from '../../test/memory-disk.js';
import { pathsOf } from '../files/tenant-paths.js';
import { writePageChange } from '../format/page-changes.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import type { FileWatcher } from '../replica/tenant-replica.js';
import { replaceFile } from './file-replacement.js';

test('a copy gets the change that was applied while it arrived, though the buffer of that change was reused', async () => {
  const [disk, page, changes] = [memoryDisk(), new Uint8Array(PAGE_BYTES).fill(7), new ByteWriter(0)];
  writePageChange(changes, { page: 1, checksum: crc32c(page) }, new Uint8Array(PAGE_BYTES), page);
  const [ignore, own] = [(): void => undefined, pathsOf('group', 'a')];
  let watcher: FileWatcher | undefined;
  const replica = {
    isOpen: true,
    isCaughtUp: true,
    folder: 'group',
    watch: (_: string, each: FileWatcher) => ((watcher = each), { [Symbol.dispose]: ignore }),
    files: { disk, isDoubted: () => true, pathsOf: () => own, rewritten: ignore, trust: ignore },
    directory: new Map([['a', { version: 2, pages: 1 }]]),
    large: { isUnfinished: () => false },
    release: ignore,
  };
  const call = async () => {
    watcher?.({ base: 1, keptPages: 0, pages: 1, changes: changes.view() });
    changes.view().fill(0);
    return { kind: 'pieces', pieces: [], record: { version: 1, pages: 0, sum: 0 } };
  };
  const member = { node: { readIndex: ignore }, runtime: new VirtualWorld().createRuntime(), disk };
  await replaceFile(member as never, replica as never, 'a', { peers: { call } as never, node: 2 });
  expect(disk.files.get(own.file)).toEqual(page);
});
