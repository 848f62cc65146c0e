import { crc32c, equals } from '@flotilla/bytes';
import { Prng } from '@flotilla/runtime/virtual';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryDisk } from '../../test/memory-disk.js';
import { noteChecksums } from '../files/received-file.js';
import { writePages } from '../files/write-pages.js';
import { type ChangedFile, ChangeEncoder, type Chunk } from './change-encoder.js';
import { PAGE_BYTES, PageChecksums, SMALL_PAGES_MAX } from './page-sums.js';

const PATHS = { folder: '', file: 'file', checksums: 'sums' };
const pageOf = (file: Uint8Array, page: number): Uint8Array =>
  file.subarray((page - 1) * PAGE_BYTES, page * PAGE_BYTES);

function checksumsOf(bytes: Uint8Array): PageChecksums {
  const checksums = new PageChecksums();
  noteChecksums(checksums, { page: 1, bytes });
  return checksums;
}

function changeOf(old: Uint8Array, next: Uint8Array, written: number[]): ChangedFile {
  const [checksums, pages] = [checksumsOf(old), old.length / PAGE_BYTES];
  return {
    before: { pages, sum: checksums.sum(pages) },
    pages: next.length / PAGE_BYTES,
    written,
    readWritten: (at, target) => target.set(pageOf(next, written[at]!)),
    readOld: (page, target) => target.set(pageOf(old, page)),
    checksumOf: (page) => checksums.get(page),
    changed: () => undefined,
    damaged: () => new RangeError('damaged'),
  };
}

function chunksOf(encoder: ChangeEncoder): Chunk[] {
  const chunks = [encoder.next()];
  while (chunks.at(-1)!.after === undefined) chunks.push(encoder.next());
  return chunks;
}

test('changes give the new file, its sum and its second file, also when they are applied again to a later one', async () => {
  const sizes = fc.oneof(
    fc.integer({ min: 1, max: 6 }),
    fc.integer({ min: SMALL_PAGES_MAX - 1, max: SMALL_PAGES_MAX + 2 }),
  );
  await fc.assert(
    fc.property(fc.nat(), fc.array(sizes, { minLength: 1, maxLength: 5 }), (seed, steps) => {
      const [prng, disk] = [new Prng(seed), memoryDisk()];
      let file = new Uint8Array(0);
      const writes = steps.flatMap((pages) => {
        const [old, next] = [file, (file = new Uint8Array(pages * PAGE_BYTES))];
        next.set(old.subarray(0, next.length));
        const written = [...new Set([1, 2, 3].map(() => prng.integer(1, pages + 1)))].sort((a, b) => a - b);
        for (const page of written)
          pageOf(next, page).set(prng.bytes(prng.integer(0, 90)), prng.pick([0, 1_001, PAGE_BYTES - 90]));
        const chunks = chunksOf(new ChangeEncoder(changeOf(old, next, written), { bytes: 500, pages: 50 }));
        expect(chunks.at(-1)!.after).toEqual({ pages, sum: checksumsOf(next).sum(pages) });
        return chunks.map(({ changes }) => ({ keptPages: old.length / PAGE_BYTES, pages, changes }));
      });
      for (const write of [...writes, ...writes]) writePages(disk, PATHS, write, () => undefined);
      const pages = steps.at(-1)!;
      expect(equals(disk.files.get('file')!, file)).toBe(true);
      expect(disk.files.get('sums')).toEqual(pages > SMALL_PAGES_MAX ? checksumsOf(file).bytes(pages) : undefined);
    }),
    { numRuns: 40 },
  );
});

test('a page that is written with its old bytes is no change', () => {
  const file = new Prng(1).bytes(2 * PAGE_BYTES);
  const encoder = new ChangeEncoder(changeOf(file, file, [1, 2]));
  expect([encoder.next().changes.length, encoder.hasChanged]).toEqual([0, false]);
});

test('no change is computed from a damaged page', () => {
  const file = new Prng(1).bytes(PAGE_BYTES);
  const change = { ...changeOf(file, new Uint8Array(PAGE_BYTES), [1]), checksumOf: () => crc32c(file) ^ 1 };
  expect(() => new ChangeEncoder(change).next()).toThrow(RangeError);
});

test('the sum of a file tells if two pages have changed places', () => {
  const file = new Prng(1).bytes(2 * PAGE_BYTES);
  const swapped = Uint8Array.from([...pageOf(file, 2), ...pageOf(file, 1)]);
  expect(checksumsOf(swapped).sum(2)).not.toBe(checksumsOf(file).sum(2));
});
