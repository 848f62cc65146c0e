// These bytes are on disks and on the wire since release 0.8. Never change them.
import { ByteWriter, concat, decode, encode, MalformedBytes, toHex } from '@flotilla/bytes/internal';
import { encodeJointEnvelope } from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';
import { PACKED_PAGES, qualifiedKey, TENANT_BLOCK } from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryDisk } from '../../test/memory-disk.js';
import { fileNameOf } from '../files/tenant-paths.js';
import { ADMIN_WRITE } from '../admin/admin-formats.js';
import { readCheckpoint, writeCheckpoint } from '../replica/checkpoint-file.js';
import { COPY_STEP } from './file-pieces.js';
import { changedPagesOf, writePageChange } from './page-changes.js';
import { PAGE_BYTES, termOfSum } from './page-sums.js';
import { encodeFrames, FrameReader, type SnapshotFrame } from './snapshot-frames.js';
import { decodeEntry, encodeEntry, type TenantEntry } from './tenant-entry.js';
import { encodeRecord } from './tenant-record.js';

const record = { version: 300, pages: 2, sum: 7, migrations: 1, schema: 9, changedAtMs: 1_000 };
const [key, changes] = ['é', Uint8Array.of(1, 2)];
const largeChanges = [{ key, version: 5, ends: [9], progress: { keptPages: 1, done: 0 } }];
const ENTRIES: TenantEntry[] = [
  { kind: 'confirm', key, base: 1 },
  { kind: 'change', key, base: 1, record, keptPages: 1, changes },
  { kind: 'remove', key, base: 1 },
  { kind: 'stage', key, version: 5, chunk: 0, changes },
  { kind: 'commit', key, base: 1, record, keptPages: 1, chunks: 3 },
  { kind: 'finish', key },
  { kind: 'drop', key, version: 5 },
];

function pageChange(): Uint8Array {
  const writer = new ByteWriter(16);
  writePageChange(
    writer,
    { page: 2, checksum: 7 },
    new Uint8Array(PAGE_BYTES),
    new Uint8Array(PAGE_BYTES).fill(1, 9, 10),
  );
  return writer.take();
}

const FRAMES: SnapshotFrame[] = [
  { kind: 'tenant', key },
  { kind: 'piece', page: 1, bytes: changes },
  { kind: 'tenantEnd', pages: 1 },
  { kind: 'staged', version: 5, offset: 0, bytes: changes },
];
const sparse = { page: 1, bytes: concat([new Uint8Array(32), changes]) };
const FRAMES_OF_LEVEL_9: SnapshotFrame[] = [{ kind: 'partial' }, { kind: 'packedPiece', ...sparse }];

async function snapshot(frames = FRAMES): Promise<Uint8Array> {
  const chunks = [];
  for await (const chunk of encodeFrames([...frames, { kind: 'end', largeChanges }])) chunks.push(chunk);
  return concat(chunks);
}

const folderOn = (disk: ReturnType<typeof memoryDisk>) => ({ disk, folder: 'g', pause: () => Promise.resolve() });

async function diskWithCheckpoint(database = 'default') {
  const [disk, totals] = [memoryDisk(), new Map([[database, { pages: 2, byMigrations: new Map([[1, 1]]) }]])];
  const checkpoint = { record: changes, totals, largeChanges, doubted: [qualifiedKey(database, key)], removedAt: 4 };
  const store = (async function* () {
    yield changes;
  })();
  await writeCheckpoint(folderOn(disk), checkpoint, store, []);
  return disk;
}

test('an entry with changed keys keeps its bytes', () => {
  const entry = { kind: 'confirm', key, base: 5, work: changes } as const;
  expect(toHex(encodeEntry(entry))).toMatchInlineSnapshot(`"f2020102f10002c3a905"`);
  expect(decodeEntry(encodeEntry(entry))).toEqual(entry);
});

test('a checkpoint with a named database keeps its bytes', async () => {
  expect(toHex((await diskWithCheckpoint('team')).files.get('g/checkpoint')!)).toMatchInlineSnapshot(
    `"43b19d980202010201047465616d020101010102c3a90501090101000108ff7465616d2fc3a9040102"`,
  );
});

test('the formats of tenants keep their bytes', async () => {
  const request = {
    kind: 'command',
    clientId: new Uint8Array(16),
    sequence: 1,
    acknowledged: 0,
    vshard: 3,
    command: changes,
  } as const;
  expect({
    record: toHex(encodeRecord(record)),
    entries: ENTRIES.map((entry) => toHex(encodeEntry(entry))),
    joint: toHex(encodeJointEnvelope({ requests: [request], command: changes })),
    page: toHex(pageChange()),
    term: termOfSum(2, 7),
    snapshot: toHex(await snapshot()),
    checkpoint: toHex((await diskWithCheckpoint()).files.get('g/checkpoint')!),
    copy: toHex(encode(COPY_STEP, { kind: 'pieces', pieces: [{ page: 1, bytes: changes }], record })),
    order: toHex(encode(ADMIN_WRITE, { kind: 'replace', id: 'a', size: 2, baseline: 1 })),
    backup: toHex(encode(TENANT_BLOCK, { kind: 'end', size: 2, record: changes })),
    packedBackup: toHex(encode(PACKED_PAGES, sparse)),
    partialSnapshot: toHex(await snapshot(FRAMES_OF_LEVEL_9)),
    names: ['', 'a-1', 'A_.é/'].map(fileNameOf),
  }).toMatchInlineSnapshot(`
    {
      "backup": "02020102",
      "checkpoint": "f83417d801020102020101010102c3a90501090101000102c3a9040102",
      "copy": "0001010201020103ac0202070000000109000000e807",
      "entries": [
        "f10002c3a901",
        "f10102c3a90103ac0202070000000109000000e807010102",
        "f10202c3a901",
        "f10302c3a905000102",
        "f10402c3a90103ac0202070000000109000000e8070103",
        "f10502c3a9",
        "f10602c3a905",
      ],
      "joint": "830116010000000000000000000000000000000001000301020102",
      "names": [
        "_",
        "a-1",
        "_41_5f_2e_c3_a9_2f",
      ],
      "order": "0101610201",
      "packedBackup": "012220020102",
      "page": "02070000000800040000010000ffff",
      "partialSnapshot": "666c7401010000000607000000050122200201020b000000040102c3a9050109010100",
      "record": "03ac0202070000000109000000e807",
      "snapshot": "666c7401040000000002c3a904000000010101020200000002010500000003050001020b000000040102c3a9050109010100",
      "term": 2902783164,
    }
  `);
  expect(ENTRIES.map((entry) => decodeEntry(encodeEntry(entry)))).toEqual(ENTRIES);
});

test('a checkpoint with any flipped bit is refused', async () => {
  const disk = await diskWithCheckpoint();
  const whole = disk.files.get('g/checkpoint')!;
  for (const [at, byte] of whole.entries()) {
    disk.files.set('g/checkpoint', whole.with(at, byte ^ 1));
    await expect(readCheckpoint(folderOn(disk), () => Promise.resolve())).rejects.toMatchObject({
      code: 'StorageCorrupt',
    });
  }
});

test('mutated bytes are read, or refused with a typed error', async () => {
  const readSnapshot = async (bytes: Uint8Array): Promise<void> => {
    const reader = await FrameReader.of(
      (async function* () {
        yield bytes;
      })(),
    );
    while ((await reader.next()).kind !== 'end');
  };
  const cases: [Uint8Array, (bytes: Uint8Array) => unknown][] = [
    ...ENTRIES.map((entry): [Uint8Array, typeof decodeEntry] => [encodeEntry(entry), decodeEntry]),
    [pageChange(), (bytes) => [...changedPagesOf(bytes)].map(({ patch }) => patch(new Uint8Array(PAGE_BYTES)))],
    [await snapshot(), readSnapshot],
    [await snapshot(FRAMES_OF_LEVEL_9), readSnapshot],
    [
      encode(ADMIN_WRITE, { kind: 'upload', id: 'a', offset: 0, bytes: changes }),
      (bytes) => decode(ADMIN_WRITE, bytes),
    ],
  ];
  await fc.assert(
    fc.property(fc.constantFrom(...cases), fc.nat(), fc.nat(255), fc.nat(3), async ([whole, read], at, byte, cut) => {
      try {
        await read(whole.with(at % whole.length, byte).subarray(0, whole.length - cut));
      } catch (error) {
        expect(isFlotillaError(error) || error instanceof MalformedBytes, String(error)).toBe(true);
      }
    }),
    { numRuns: 2_000 },
  );
});
