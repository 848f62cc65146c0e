import type { BackupPart } from '@flotilla/kv/internal/backup';
import { fromOneByteString, mailboxOf } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { noteChecksums } from '../files/received-file.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { encodeRecord, storedKeyOfTenant } from '../format/tenant-record.js';
import { contentsOf } from './backup-contents.js';
import { extractTenant, extractTenants } from './tenant-in-backup.js';

const head = (time: number) => [{ kind: 'head', head: { time, hasTenants: true } }] as BackupPart[];
const group = (id: number, ...keys: string[]) =>
  [
    { kind: 'group', group: id, revision: 1 },
    { kind: 'pairs', pairs: keys.map((key) => ({ key: fromOneByteString(key), value: Uint8Array.of(1) })) },
  ] as BackupPart[];

/** A tenant of one page, each byte of which is its version. */
function tenant(key: string, version: number, sum?: number): BackupPart[] {
  const [pages, checksums] = [{ page: 1, bytes: new Uint8Array(PAGE_BYTES).fill(version) }, new PageChecksums()];
  noteChecksums(checksums, pages);
  const record = encodeRecord({
    version,
    pages: 1,
    sum: sum ?? checksums.sum(1),
    migrations: 1,
    schema: 1,
    changedAtMs: 1,
  });
  const blocks = [
    { kind: 'begin', key },
    { kind: 'pages', ...pages },
    { kind: 'end', size: PAGE_BYTES, record },
  ] as const;
  return blocks.map((block) => ({ kind: 'tenant', block }));
}

const a = storedKeyOfTenant('a');
// As a stream has it, which cannot take back what it has written.
const PARTS = [
  head(1),
  group(1),
  tenant('a', 1),
  tenant('gone with the head', 1),
  head(2),
  group(1, `${a}/timer/early`),
  tenant('a', 2),
  tenant('gone with the group', 1),
  group(1, `${a}/timer/1`, `${storedKeyOfTenant('ab')}/timer/2`, `${mailboxOf(a)}/out/1`),
  tenant('a', 2),
  tenant('cut off', 1).slice(0, 2),
  tenant('twice', 3),
  tenant('twice', 4),
  group(2),
  tenant('wrong sum', 1, 7),
  [{ kind: 'tenant', block: { kind: 'damaged', key: 'no copy' } }],
].flat() as BackupPart[];
const KEYS = ['a', 'twice', 'wrong sum', 'no copy', 'cut off', 'gone with the head', 'gone with the group'];

async function* parts() {
  yield* PARTS;
}

function target() {
  const file = {
    first: 0,
    write: async (_: number, bytes: Uint8Array) => void (file.first = bytes[0]!),
    async resize() {},
  };
  return file;
}

test('many tenants come out once each, as the last copy that the backup keeps', async () => {
  const [contents, file, found] = [await contentsOf(parts(), true), target(), [] as unknown[]];
  expect([...contents.tenants.keys()]).toEqual(['a', 'twice', 'wrong sum', 'no copy']);
  for await (const each of extractTenants(parts(), contents, KEYS, async () => file))
    found.push([
      each.key,
      each.tenant && [file.first, each.tenant.backupAtMs, each.tenant.keys.map(({ suffix }) => suffix)],
    ]);
  expect(found).toEqual([
    ['a', [2, 2, ['/timer/1', '~/out/1']]],
    ['twice', [4, 2, []]],
    ['wrong sum', undefined],
    ['no copy', undefined],
  ]);
});

test('one tenant comes out in a single pass, with the same result', async () => {
  const outcomes = KEYS.map((key) =>
    extractTenant(parts(), 'file', key, target()).then(
      ({ record, keys }) => [record.version, keys.length],
      ({ code }) => code,
    ),
  );
  expect(await Promise.all(outcomes)).toEqual([
    [2, 2],
    [4, 0],
    'StorageCorrupt',
    'StorageCorrupt',
    'InvalidArgument',
    'InvalidArgument',
    'InvalidArgument',
  ]);
});
