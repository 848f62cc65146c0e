import { mkdtempSync, readdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import type { ObjectStore } from '@flotilla/backups/internal';
import type { BucketCredentials } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { describe, expect, onTestFinished, test } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { MOCK_KEYS, type MockBucket, mockBucket, refusal } from '../../test/mock-bucket.js';
import { backupPlaceOf } from './backup-place.js';
import { backupSettingsOf } from './backups-option.js';
import { parseBucketAddress } from './bucket-address.js';
import { BucketStore } from './bucket-store.js';

const { signal } = new AbortController();
const BYTES = Uint8Array.from({ length: 200_000 }, (_, at) => at % 251);
const EMPTY_LISTING: MockBucket['faults'][number] = (response) => response.end('<ListBucketResult></ListBucketResult>');

function folderStore(): ObjectStore {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-store-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return backupPlaceOf(join(folder, 'backups'), {}).store;
}

/** Skips the waits between attempts. `expire` fires the time limits. */
async function bucketStore(
  credentials: BucketCredentials = MOCK_KEYS,
  root: string = '',
): Promise<{ store: BucketStore; bucket: MockBucket; expire: () => void }> {
  const bucket = await mockBucket(root);
  onTestFinished(async () => bucket[Symbol.asyncDispose]());
  const limits = new Set<() => void>();
  let skippedMs = 0;
  const host = manualRuntime();
  const runtime: Runtime = {
    ...host,
    now: () => skippedMs,
    setTimer(ms, callback) {
      if (ms < 10_000) {
        skippedMs += ms;
        return host.setTimer(0, callback);
      }
      limits.add(callback);
      return { cancel: () => void limits.delete(callback) };
    },
  };
  const store = new BucketStore(parseBucketAddress(bucket.url), credentials, runtime);
  return { store, bucket, expire: () => limits.forEach((fire) => fire()) };
}

describe.each([
  ['a folder', () => Promise.resolve(folderStore())],
  ['a bucket', async () => (await bucketStore()).store],
  ['a bucket below a path', async () => (await bucketStore(MOCK_KEYS, '/storage/v1/s3')).store],
])('%s', (_, open) => {
  test('returns objects, their ranges, and nothing for a missing object', async () => {
    const store = await open();
    expect(await store.get('a/b', signal)).toBeUndefined();
    await store.put('a/b', BYTES, signal);
    expect(Buffer.from(BYTES).equals((await store.get('a/b', signal)) ?? Buffer.of())).toBe(true);
    expect(await store.get('a/b', signal, { offset: 3, length: 2 })).toEqual(Uint8Array.of(3, 4));
    expect(await store.get('a/b', signal, { offset: BYTES.length - 1, length: 9 })).toEqual(BYTES.slice(-1));
    expect(await store.get('a/b', signal, { offset: BYTES.length, length: 9 })).toEqual(Uint8Array.of());
  });

  test('lists the direct content of a folder, and no folder whose objects were deleted', async () => {
    const store = await open();
    expect(await store.list('', signal)).toMatchObject({ objects: [], folders: [] });
    for (const path of ['a/1', "a/2 & '3'", 'a/b/c/4', 'a/d/5', 'ab/6'])
      await store.put(path, BYTES.slice(0, 7), signal);
    const { objects, folders } = await store.list('a', signal);
    expect(objects.map(({ name, size }) => `${name}:${size}`).toSorted()).toEqual(['1:7', "2 & '3':7"]);
    expect(folders.toSorted()).toEqual(['b', 'd']);
    await store.delete('a/b/c/4', signal);
    await store.delete('a/b/c/4', signal);
    expect((await store.list('a', signal)).folders).toEqual(['d']);
  });

  test('refuses a path that leaves the store, and a call that was aborted', async () => {
    const store = await open();
    await expect(store.get('a/../../b', signal)).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(store.put('a', BYTES, AbortSignal.abort())).rejects.toMatchObject({ code: 'Aborted' });
    expect(await store.get('a', signal)).toBeUndefined();
  });
});

test('a folder is private, hides temporary files, removes only old ones, and keeps its root', async () => {
  const store = folderStore();
  await store.put('a/b', BYTES, signal);
  expect(['', 'a', 'a/b'].map((path) => statSync(join(store.name, path)).mode & 0o777)).toEqual([0o700, 0o700, 0o600]);
  const [old, young] = [`.flotilla-${'0'.repeat(24)}.tmp`, `.flotilla-${'1'.repeat(24)}.tmp`];
  for (const name of [old, young, 'foreign.tmp']) writeFileSync(join(store.name, name), '');
  for (const name of [old, 'foreign.tmp']) utimesSync(join(store.name, name), 1, 1);
  expect((await store.list('', signal)).objects).toMatchObject([{ name: 'foreign.tmp' }]);
  await store.put('a/b', BYTES, signal);
  await store.delete('a/b', signal);
  expect(readdirSync(store.name).toSorted()).toEqual([young, 'foreign.tmp']);
  await expect(store.put('foreign.tmp/a', BYTES, signal)).rejects.toMatchObject({ code: 'StorageFailed' });
  expect(readdirSync(store.name)).toHaveLength(2);
});

test('an upload is signed with the current keys, and has both checksums', async () => {
  let calls = 0;
  const { store, bucket } = await bucketStore(() => Promise.resolve({ ...MOCK_KEYS, region: `region-${++calls}` }));
  bucket.faults.push(refusal(503, 'SlowDown'));
  await store.put('a', new TextEncoder().encode('abc'), signal);
  expect(bucket.requests[1]?.headers).toMatchObject({
    authorization: expect.stringContaining('/region-2/s3/aws4_request') as string,
    'content-md5': 'kAFQmDzST7DWlj99KOF/cg==',
    'x-amz-content-sha256': 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad',
    'x-amz-security-token': MOCK_KEYS.sessionToken,
  });
  expect((await store.list('', signal)).nowMs).toBeTypeOf('number');
});

test.each([
  [403, 'InvalidAccessKeyId', 'Unauthorized', 1],
  [403, 'RequestTimeTooSkewed', 'Unauthorized', 1],
  [403, 'AccessDenied', 'PermissionDenied', 1],
  [403, 'QuotaExceeded', 'StorageFull', 1],
  [404, 'NoSuchBucket', 'InvalidConfig', 1],
  [301, 'PermanentRedirect', 'InvalidConfig', 1],
  [404, 'NotS3', 'UnexpectedResponse', 1],
  [429, 'SlowDown', 'StorageFailed', 4],
  [500, 'InternalError', 'StorageFailed', 4],
])(
  'status %i with %s is %s after %i attempts, without keys or control characters',
  async (status, told, code, count) => {
    const { store, bucket } = await bucketStore();
    const echo = `\u001B[2J${Object.values(MOCK_KEYS).join(' ')}`;
    const fault = refusal(status, told, `<Message>${echo}</Message><Endpoint>${echo}</Endpoint>`);
    bucket.faults.push(fault, fault, fault, fault);
    const error = await store.get('a', signal).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code, message: expect.stringContaining(told) as string });
    for (const text of ['\u001B', ...Object.values(MOCK_KEYS)]) expect(inspect(error)).not.toContain(text);
    expect(bucket.requests).toHaveLength(count);
  },
);

test('a redirect is not followed', async () => {
  const { store, bucket } = await bucketStore();
  bucket.faults.push((response) => response.writeHead(307, { location: `${bucket.url}/other` }).end());
  await expect(store.get('a', signal)).rejects.toMatchObject({ code: 'InvalidConfig' });
  expect(bucket.requests).toHaveLength(1);
});

test('a range is cut from the whole object if the server ignores it, and another range is refused', async () => {
  const { store, bucket } = await bucketStore();
  const range = { offset: 100_000, length: 3 };
  bucket.faults.push(
    (response) => response.end(BYTES),
    (response) => response.writeHead(206, { 'content-range': 'bytes 0-2/9' }).end('abc'),
  );
  expect(await store.get('a', signal, range)).toEqual(BYTES.slice(100_000, 100_003));
  await expect(store.get('a', signal, range)).rejects.toMatchObject({ code: 'UnexpectedResponse' });
});

test('a range that comes with status 200 is not cut again', async () => {
  const { store, bucket } = await bucketStore();
  const answer: MockBucket['faults'][number] = (response) =>
    response.writeHead(200, { 'content-range': 'bytes 2-4/9' }).end(Uint8Array.of(2, 3, 4));
  bucket.faults.push(answer, answer);
  expect(await store.get('a', signal, { offset: 2, length: 3 })).toEqual(Uint8Array.of(2, 3, 4));
  await expect(store.get('a', signal, { offset: 1, length: 3 })).rejects.toMatchObject({ code: 'UnexpectedResponse' });
});

test.each([
  ['get', 403, 'InvalidObjectState', '', 'StorageFailed', 'archive'],
  ['get', 403, 'AccessDenied', 'not authorized to perform: kms:Decrypt', 'PermissionDenied', 'KMS key'],
  ['get', 403, 'VirtualHostDomainRequired', '', 'InvalidConfig', 'BUCKET.HOST'],
  ['put', 403, 'AccessDenied', 'Access Denied', 'PermissionDenied', 'serverSideEncryption'],
  ['put', 400, 'InvalidRequest', 'Server side encryption is required', 'InvalidConfig', 'serverSideEncryption'],
  ['delete', 400, 'InvalidRequest', 'Object is WORM protected', 'PermissionDenied', 'keepDays'],
  ['delete', 409, 'ObjectLockedByBucketPolicy', '', 'PermissionDenied', 'keepDays'],
] as const)('a %s that gets %i %s "%s" is %s, and names the %s', async (call, status, told, text, code, cause) => {
  const { store, bucket } = await bucketStore();
  bucket.faults.push(refusal(status, told, `<Message>${text}</Message>`));
  const result = call === 'put' ? store.put('a', BYTES, signal) : store[call]('a', signal);
  await expect(result).rejects.toMatchObject({ code, message: expect.stringContaining(cause) as string });
});

test('uploads ask for server-side encryption with signed headers, and other requests do not', async () => {
  const { bucket } = await bucketStore();
  const options = { to: bucket.url, credentials: MOCK_KEYS, serverSideEncryption: 'aws:kms', kmsKeyId: 'a/b' } as const;
  const { store } = backupSettingsOf({ ...options, unencrypted: true }, '').place;
  await store.put('a', BYTES, signal);
  await store.get('a', signal);
  expect(bucket.requests[0]?.headers).toMatchObject({
    authorization: expect.stringContaining(';x-amz-server-side-encryption;') as string,
    'x-amz-server-side-encryption': 'aws:kms',
    'x-amz-server-side-encryption-aws-kms-key-id': 'a/b',
  });
  expect(bucket.requests[1]?.headers).not.toHaveProperty('x-amz-server-side-encryption');
});

test('a reader outlasts minutes of 503, but neither an endless outage nor a server that never worked', async () => {
  const { store, bucket } = await bucketStore();
  const codes = new Set<string>();
  const reader = store.with({ onRetry: ({ code }) => codes.add(code) });
  const fail = (times: number, status: number) => bucket.faults.push(...Array(times).fill(refusal(status, 'Busy')));
  fail(4, 502);
  await expect(reader.get('a', signal)).rejects.toMatchObject({ code: 'StorageFailed' });
  for (const status of [503, 502]) {
    fail(60, status);
    expect(await reader.get('a', signal)).toBeUndefined();
  }
  expect([...codes]).toEqual(['StorageFailed']);
  fail(400, 503);
  await expect(reader.get('a', signal)).rejects.toMatchObject({ code: 'StorageFailed' });
});

test.each<[string, MockBucket['faults'][number]]>([
  ['takes the path for a key', refusal(404, 'NoSuchKey')],
  ['denies that key', refusal(403, 'AccessDenied')],
  ['ignores the path', (response) => response.end('<ListBucketResult><Name>127</Name></ListBucketResult>')],
])('the bucket is found in the host name of a server that %s', async (_, fault) => {
  const { bucket } = await bucketStore();
  const { name, forms } = parseBucketAddress(bucket.url);
  const inHostForm = { bucketUrl: new URL(bucket.url).origin, prefix: ['bucket', 'shop'] };
  const store = new BucketStore({ name, forms: [forms[0], inHostForm] }, MOCK_KEYS, manualRuntime());
  bucket.faults.push(fault, EMPTY_LISTING, EMPTY_LISTING);
  for (let times = 0; times < 2; times++) await store.list('', signal);
  const inHost = '/?list-type=2&delimiter=%2F&prefix=bucket%2Fshop%2F';
  expect(bucket.requests.slice(1).map(({ url }) => url)).toEqual([inHost, inHost]);
});

test('below a path, the refusal of the bucket is reported, and not the 404 of a shorter path', async () => {
  const { store, bucket } = await bucketStore(MOCK_KEYS, '/s3');
  bucket.faults.push((response) => response.writeHead(404).end(), refusal(403, 'InvalidAccessKeyId'));
  await expect(store.list('', signal)).rejects.toMatchObject({ code: 'Unauthorized' });
});

test('a server that ignores the end of the path does not turn a folder into a bucket', async () => {
  const { store, bucket } = await bucketStore();
  bucket.faults.push(refusal(403, 'AccessDenied'));
  await expect(store.list('', signal)).rejects.toMatchObject({ code: 'PermissionDenied' });
  expect(bucket.requests.at(-1)?.url).toMatch(/^\/bucket\/shop\?/);
});

const withVersion =
  (id: string): MockBucket['faults'][number] =>
  (response) =>
    response.writeHead(200, { 'x-amz-version-id': id }).end();

test.each([
  ['<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>', true],
  ['<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>', true],
  ['<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"/>', false],
])('for the answer %s, keepsVersions is %s', async (body, expected) => {
  const { store, bucket } = await bucketStore();
  bucket.faults.push(EMPTY_LISTING, (response) => response.end(body));
  expect(await store.keepsVersions('a', signal)).toBe(expected);
  expect(bucket.requests.at(-1)?.url).toBe('/bucket?versioning');
});

test('if the keys may not ask for versions, the id of a read counts, and that of an upload does not', async () => {
  const { store, bucket } = await bucketStore();
  await store.list('', signal);
  bucket.faults.push(withVersion('7e6d'));
  await store.put('a', BYTES, signal);
  for (const id of ['null', '3HL4kqtJ']) {
    bucket.faults.push(refusal(403, 'AccessDenied'), withVersion(id));
    expect(await store.keepsVersions('a', signal)).toBe(id !== 'null');
  }
});

test('a broken, a cut and a stalled answer are retried', async () => {
  const { store, bucket, expire } = await bucketStore();
  await store.put('a', Uint8Array.of(1), signal);
  bucket.faults.push(
    (response) => response.destroy(),
    (response) => response.writeHead(200, { 'content-length': 9 }).write('a', () => response.destroy()),
    (response) => response.writeHead(200, { 'content-length': 9 }).write('a', expire),
  );
  expect(await store.get('a', signal)).toEqual(Uint8Array.of(1));
  bucket.faults.push(expire, expire, expire, expire);
  await expect(store.get('a', signal)).rejects.toMatchObject({ code: 'Timeout' });
});

test('an abort ends a request that has no answer', async () => {
  const { store, bucket } = await bucketStore();
  const controller = new AbortController();
  bucket.faults.push(() => controller.abort());
  await expect(store.list('', controller.signal)).rejects.toMatchObject({ code: 'Aborted' });
});

test.each([
  '<html>Welcome</html>',
  '<ListBucketResult><Contents>',
  '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
  '<ListBucketResult><Contents><Key>other/a</Key></Contents></ListBucketResult>',
])('the listing %s is an error, and not an empty folder', async (body) => {
  const { store, bucket } = await bucketStore();
  bucket.faults.push((response) => response.end(body));
  await expect(store.list('', signal)).rejects.toMatchObject({ code: 'UnexpectedResponse' });
});

test('the error of a function for credentials is not repeated', async () => {
  const { store } = await bucketStore(() => Promise.reject(new Error('hidden')));
  const error = await store.list('', signal).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'Unauthorized' });
  expect(inspect(error)).not.toContain('hidden');
});
