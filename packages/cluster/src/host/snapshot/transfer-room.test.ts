import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { TransferRoom } from './transfer-room.js';

const MIB = 1_048_576;

/** The disk has 10 MiB free, which is less than two segments of the log. */
function nearlyFull(): TransferRoom {
  const context = {
    runtime: new VirtualWorld({ seed: 1 }).createRuntime(),
    groups: { nodeId: 1 },
    machineFolders: { usage: () => Promise.resolve({ freeBytes: 10 * MIB }) },
    logStats: () => ({ diskBytes: 16 * MIB, segments: 1 }),
  };
  return new TransferRoom(context as never, () => true);
}

test('a snapshot fits on a nearly full disk if it takes at most half of the free space, with its files', async () => {
  await nearlyFull().claim(1, 3 * MIB, 0, 2 * MIB);
  await expect(nearlyFull().claim(1, 3 * MIB, 0, 3 * MIB)).rejects.toMatchObject({ code: 'StorageFull' });
});
