import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { type BackupAccess, backupAccessFromEnvironment, backupPlaceOf } from './backup-place.js';
import { parseBucketAddress } from './bucket-address.js';

const credentials = { accessKeyId: 'id', secretAccessKey: 'hidden' };

test.each([
  ['https://s3.example.com/bucket/a/b/', 'https://s3.example.com/bucket', ['a', 'b']],
  ['https://minio.s3.example.com:9000/bucket', 'https://minio.s3.example.com:9000/bucket', []],
  ['https://s3.eu-west-1.amazonaws.com/bucket/a', 'https://s3.eu-west-1.amazonaws.com/bucket', ['a']],
  ['https://bucket.s3.eu-west-1.amazonaws.com/a', 'https://bucket.s3.eu-west-1.amazonaws.com', ['a']],
  ['https://bucket.s3.amazonaws.com', 'https://bucket.s3.amazonaws.com', []],
])('%s is in the bucket %s', (url, bucketUrl, prefix) => {
  expect(parseBucketAddress(url)).toMatchObject({ bucketUrl, prefix });
});

test('a folder is a path or a file: URL, and a key loses the white space around it', () => {
  const place = backupPlaceOf(pathToFileURL('backups'), { encryptionKey: ` ${'k'.repeat(32)}\n` });
  expect(place).toMatchObject({ store: { name: resolve('backups') }, encryptionKey: 'k'.repeat(32) });
  expect(backupPlaceOf('backups', {}).store.name).toBe(resolve('backups'));
});

test.each<[unknown, unknown]>([
  ['https://id:hidden@s3.example.com/bucket', { credentials }],
  ['https://id:1/hidden@s3.example.com/bucket', { credentials }],
  ['https://s3.example.com/bucket?key=hidden', { credentials }],
  ['s3://bucket/hidden', { credentials }],
  ['s3.example.com/bucket', { credentials }],
  ['https://s3.example.com', { credentials }],
  ['https://s3.example.com/bucket/a b', { credentials }],
  ['https://s3.example.com/bucket', {}],
  ['', {}],
  [undefined, {}],
  ['a'.repeat(801), {}],
  ['backups', { credentials: 'hidden' }],
  ['backups', { credentials: { ...credentials, hidden: 1 } }],
  ['backups', { credentials: { ...credentials, sessionToken: 'hidden\nb' } }],
  ['backups', { credentials: { accessKeyId: 'hidden' } }],
  ['backups', { encryptionKey: 'hidden' }],
  ['backups', { encryptionkey: 'hidden' }],
])('mistake %# is refused without its secret', (location, access) => {
  let error: unknown;
  try {
    backupPlaceOf(location as string, access as BackupAccess);
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toMatchObject({ code: 'InvalidConfig' });
  expect(inspect(error)).not.toContain('hidden');
});

test('only the variables of Flotilla give access', () => {
  expect(backupAccessFromEnvironment({ AWS_ACCESS_KEY_ID: 'a', FLOTILLA_BACKUP_ACCESS_KEY_ID: '' })).toEqual({});
  expect(() => backupPlaceOf('backups', backupAccessFromEnvironment({ FLOTILLA_BACKUP_ENCRYPTION_KEY: '' }))).toThrow(
    'InvalidConfig',
  );
  const id = { FLOTILLA_BACKUP_ACCESS_KEY_ID: 'id' };
  expect(backupAccessFromEnvironment({ ...id, FLOTILLA_BACKUP_SECRET_ACCESS_KEY: 'hidden' })).toEqual({ credentials });
  expect(() => backupAccessFromEnvironment(id)).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
});
