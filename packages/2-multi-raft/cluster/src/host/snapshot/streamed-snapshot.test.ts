import { crc32c } from '@flotilla/bytes';
import { expect, test } from 'vitest';
import { StreamedSnapshot } from './streamed-snapshot.js';

const MIB = 1_048_576;

/** Each MiB is filled with its number, in one buffer. */
function snapshotOf(mebibytes: number): StreamedSnapshot {
  const buffer = new Uint8Array(MIB);
  async function* read() {
    for (let at = 0; at < mebibytes; at++) yield buffer.fill(at);
  }
  return new StreamedSnapshot({} as never, { read, release: () => undefined });
}

async function piecesFrom(snapshot: StreamedSnapshot, offset: number): Promise<number[][]> {
  const pieces = [];
  for await (const piece of snapshot.read(offset)) pieces.push([piece[0]!, piece.length]);
  return pieces;
}

test('a read may begin within the last pieces, or ahead of them, and the checksum covers all bytes once', async () => {
  const snapshot = snapshotOf(3);
  expect(await piecesFrom(snapshot, 3 * MIB - 5)).toEqual([[2, 5]]);
  expect(await piecesFrom(snapshot, 2 * MIB - 1)).toEqual([
    [1, 1],
    [2, MIB],
  ]);
  const whole = new Uint8Array(3 * MIB).fill(1, MIB).fill(2, 2 * MIB);
  expect([snapshot.size, snapshot.checksum]).toEqual([whole.length, crc32c(whole)]);
});

test.for([0, 13 * MIB])('a snapshot of 12 MiB that was read cannot resume at byte %i', async (offset) => {
  const snapshot = snapshotOf(12);
  await piecesFrom(snapshot, 0);
  await expect(piecesFrom(snapshot, offset)).rejects.toMatchObject({ code: 'NotReady' });
  expect(snapshot.isReadable).toBe(false);
});

test('a snapshot that is released halfway closes its files before it releases the pin', async () => {
  const steps: string[] = [];
  async function* read() {
    try {
      for (;;) yield new Uint8Array(1);
    } finally {
      steps.push('closed');
    }
  }
  const snapshot = new StreamedSnapshot({} as never, { read, release: () => void steps.push('released') });
  await snapshot.read(0).next();
  await snapshot.release();
  expect(steps).toEqual(['closed', 'released']);
});
