import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import type { DiskFile } from '@flotilla/storage/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { committedSince } from './wal-frames.js';

const [HEADER_BYTES, FRAME_BYTES] = [32, 4_120];
const TORN = expect.objectContaining({ code: 'StorageFailed' });

const fileOf = (bytes: Buffer) =>
  ({ read: (at, target) => bytes.subarray(at).copy(target) }) satisfies Partial<DiskFile> as DiskFile;

/** A log with one commit, and the same log after a second. */
async function logs(): Promise<[Buffer, Buffer]> {
  await using folder = await temporaryFolder();
  const path = join(folder.path, 'file');
  using database = new DatabaseSync(path);
  database.exec('PRAGMA journal_mode = WAL; CREATE TABLE t (a)');
  const first = readFileSync(`${path}-wal`);
  database.exec('INSERT INTO t VALUES (zeroblob(9000))');
  return [first, readFileSync(`${path}-wal`)];
}

test('a commit with any changed bit is refused, also behind one that was read before', async () => {
  const [first, second] = await logs();
  const { end } = committedSince(fileOf(first), undefined)!;
  expect(committedSince(fileOf(second), end)).toMatchObject({ pages: 4 });
  await fc.assert(
    fc.property(
      fc.nat((second.length - HEADER_BYTES) / FRAME_BYTES - 1),
      fc.oneof(fc.nat(55), fc.nat(FRAME_BYTES)),
      fc.nat(7),
      (frame, offset, bit) => {
        const [at, bytes] = [frame * FRAME_BYTES + offset, Buffer.from(second)];
        bytes[at]! ^= 1 << bit;
        // Without its size, the last frame is that of a transaction which was undone.
        fc.pre(bytes.readUInt32BE(bytes.length - FRAME_BYTES + 4) !== 0);
        expect(() => committedSince(fileOf(bytes), at < first.length ? undefined : end)).toThrow(TORN);
      },
    ),
    { numRuns: 300 },
  );
});

test('a commit whose last page is missing is refused', async () => {
  const [, log] = await logs();
  expect(() => committedSince(fileOf(log.subarray(0, -4_096)), undefined)).toThrow(TORN);
});

test('frames without salts and checksums count only where SQLite may have written them', async () => {
  const [log] = await logs();
  for (let at = HEADER_BYTES; at < log.length; at += FRAME_BYTES) log.fill(0, at + 8, at + 24);
  expect(() => committedSince(fileOf(log), undefined)).toThrow(TORN);
  expect(committedSince(fileOf(log), undefined, true)).toMatchObject({ pages: 2 });
});
