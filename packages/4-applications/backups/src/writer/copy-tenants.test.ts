import { crc32c } from '@flotilla/bytes';
import { type GroupOfMoment, PAGE_BYTES, type TenantRecord, termOfSum } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { hashesOfPages } from '../../../tenants/src/backup/page-hashes.js';
import { memoryPlace, signal } from '../../test/memory-place.js';
import { chunkSize, COPY, copyPrefix, SEGMENT, segmentKey, segmentsOf } from '../format/entries.js';
import { readChunks } from '../reader/read-chunks.js';
import { copyTenants } from './copy-tenants.js';
import { OpenSeries } from './open-series.js';
import { OUTPUT_LIMITS, RunOutput } from './run-output.js';

const numbers = { claim: async () => ({ number: 1, token: '0'.repeat(16) }), confirm: async () => undefined };
const fileOf = (pages: number): Uint8Array =>
  Uint8Array.from({ length: pages * PAGE_BYTES }, (_, at) => at / PAGE_BYTES);

function recordOf(file: Uint8Array): TenantRecord {
  const pages = file.length / PAGE_BYTES;
  let sum = 0;
  for (let page = 1; page <= pages; page++)
    sum += termOfSum(page, crc32c(file, 0, (page - 1) * PAGE_BYTES, page * PAGE_BYTES));
  return { version: crc32c(file), pages, sum: sum >>> 0, migrations: 0, schema: 0, changedAtMs: 0 };
}

function scene() {
  const { place, objects, seriesAt } = memoryPlace();
  const open = new OpenSeries(seriesAt(1));
  const output = new RunOutput(open, { numbers, limits: OUTPUT_LIMITS, runtime: manualRuntime(), signal });
  /**
   * Resolves to the number of pages that have travelled. @param replicas What each member has in the place of the file
   */
  async function copy(file: Uint8Array, replicas = [file]): Promise<number> {
    let sent = 0;
    const ownPages: GroupOfMoment['ownPages'] = async (_group, { page, part, passedOver }) => {
      const node = replicas.findIndex((_, at) => !passedOver.includes(at));
      if (node < 0) return { kind: 'damaged' };
      const read = async (done: number, count: number) =>
        replicas[node]!.subarray((page - 1 + done) * PAGE_BYTES, (page - 1 + done + count) * PAGE_BYTES);
      if (part?.kind === 'pages') sent += part.count;
      const bytes = await (part?.kind === 'hashes'
        ? hashesOfPages(part, (chunk) => place.tools.sha256(chunk), read)
        : read(0, part!.count));
      return { kind: 'pages', node, bytes: bytes! };
    };
    await copyTenants({ group: 1, ownPages } as GroupOfMoment, output, [
      { key: 'a', stored: 'a', record: recordOf(file) },
    ]);
    await output.packs.flush();
    return sent;
  }
  /** The checksum of the stored file, or undefined if the index has no copy. */
  async function stored(): Promise<number | undefined> {
    const entry = open.entries.get(`${copyPrefix(1)}a`, COPY);
    if (entry === undefined) return undefined;
    const wanted = [...segmentsOf(entry.pages)].flatMap((segment) =>
      open.entries
        .get(segmentKey('a', segment.number), SEGMENT)!
        .map(({ chunk }, at) => ({ chunk, size: chunkSize(segment, at) })),
    );
    let checksum = 0;
    for await (const bytes of readChunks({ ...open, signal }, wanted)) checksum = crc32c(bytes, checksum);
    return checksum;
  }
  return { copy, stored, objects, entries: open.entries };
}

test('only changed chunks travel, while a file changes, grows and shrinks', async () => {
  const { copy, stored, entries } = scene();
  const changed = fileOf(300)
    .with(0, 9)
    .with(280 * PAGE_BYTES, 9);
  for (const [file, pages] of [
    [fileOf(300), 300],
    [changed, 4 + 16],
    [fileOf(301), 4 + 16 + 13],
    [fileOf(6), 2],
  ] as const)
    expect([await copy(file), await stored()]).toEqual([pages, crc32c(file)]);
  expect(entries.get(segmentKey('a', 1), SEGMENT)).toBeUndefined();
});

test('a file that does not match its record is compared with the next member', async () => {
  const [{ copy, stored }, file] = [scene(), fileOf(20)];
  expect([await copy(file, [file.with(5, 9), file]), await stored()]).toEqual([20 + 4, crc32c(file)]);
});

test('once chunks have changed, the index no longer claims the earlier version', async () => {
  const { copy, stored } = scene();
  await copy(fileOf(20));
  await copy(fileOf(21), [fileOf(21).with(5, 9)]);
  expect(await stored()).toBeUndefined();
});

test('a changed byte in a pack is found by the hash of its chunk', async () => {
  const { copy, stored, objects } = scene();
  await copy(fileOf(20));
  for (const { bytes } of objects.values()) bytes[30_000] = 99;
  await expect(stored()).rejects.toMatchObject({ code: 'StorageCorrupt' });
});
