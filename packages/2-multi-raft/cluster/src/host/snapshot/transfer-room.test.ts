import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { TransferRoom } from './transfer-room.js';

const MIB = 1_048_576;

/** The log needs 32 MiB of the free space. */
function roomWith(freeMib: number): TransferRoom {
  const context = {
    runtime: new VirtualWorld({ seed: 1 }).createRuntime(),
    groups: { nodeId: 1 },
    machineFolders: { usage: () => Promise.resolve({ freeBytes: freeMib * MIB }) },
    logStats: () => ({ diskBytes: 16 * MIB, segments: 1 }),
  };
  return new TransferRoom(context as never, () => true);
}

test('a snapshot fits on a nearly full disk if it takes at most half of the free space, with its files', async () => {
  await roomWith(10).claim(1, 3 * MIB, 0, 2 * MIB);
  await expect(roomWith(10).claim(1, 3 * MIB, 0, 3 * MIB)).rejects.toMatchObject({ code: 'StorageFull' });
});

test('a snapshot is refused at once if it does not fit beside the rest of another that is arriving', async () => {
  const room = roomWith(250);
  await room.claim(1, 70 * MIB, 0, 70 * MIB);
  await expect(room.claim(2, 70 * MIB, 0, 70 * MIB)).rejects.toMatchObject({ code: 'StorageFull' });
  await room.take(1, 30 * MIB, 70 * MIB);
  await room.claim(2, 39 * MIB, 0, 39 * MIB);
});

test('a refusal halfway gives the size of the whole copy, and the free space without its partial file', async () => {
  const room = roomWith(160);
  await room.claim(1, 60 * MIB, 0, 60 * MIB);
  await room.take(1, 60 * MIB, 60 * MIB);
  await expect(room.take(1, 10 * MIB, 70 * MIB, 60 * MIB)).rejects.toMatchObject({ code: 'StorageFull' });
  expect(room.shortageOf(1)?.match(/\d+(?= MiB)/g)).toEqual(['130', '32', '160']);
});
