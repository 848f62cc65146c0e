import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { type BackupAccess, backupAccessFromEnvironment, backupPlaceOf } from './backup-place.js';
import { backupSettingsOf, type BackupsOptions } from './backups-option.js';
import { parseBucketAddress, regionOfHost } from './bucket-address.js';

const PRIVATE_LINK = 'bucket.vpce-1a2b-3c4d.s3.eu-west-1.vpce.amazonaws.com';
const credentials = { accessKeyId: 'id', secretAccessKey: 'hidden' };

test.each([
  ['https://s3.example.com/bucket/a/b/', 'https://s3.example.com/bucket', ['a', 'b']],
  ['https://minio.s3.example.com:9000/bucket', 'https://minio.s3.example.com:9000/bucket', []],
  ['https://s3.eu-west-1.amazonaws.com/bucket/a', 'https://s3.eu-west-1.amazonaws.com/bucket', ['a']],
  ['https://bucket.s3.eu-west-1.amazonaws.com/a', 'https://bucket.s3.eu-west-1.amazonaws.com', ['a']],
  ['https://bucket.s3.amazonaws.com', 'https://bucket.s3.amazonaws.com', []],
  [`https://${PRIVATE_LINK}/shop/a`, `https://${PRIVATE_LINK}/shop`, ['a']],
  [`https://shop.${PRIVATE_LINK}/a`, `https://shop.${PRIVATE_LINK}`, ['a']],
  ['https://bucket.t3.storage.example', 'https://bucket.t3.storage.example', []],
])('%s is in the bucket %s', (url, bucketUrl, prefix) => {
  expect(parseBucketAddress(url).forms[0]).toEqual({ bucketUrl, prefix });
});

test.each([
  ['bucket.s3-eu-west-1.amazonaws.com', 'eu-west-1'],
  ['s3.dualstack.ap-southeast-2.amazonaws.com', 'ap-southeast-2'],
  ['bucket.s3-fips.us-gov-west-1.amazonaws.com', 'us-gov-west-1'],
  ['bucket.s3.cn-north-1.amazonaws.com.cn', 'cn-north-1'],
  ['logs-eu-west-1.s3.amazonaws.com', 'us-east-1'],
  [PRIVATE_LINK, 'eu-west-1'],
  ['bucket.s3.fr-par.scw.cloud', 'fr-par'],
  ['s3.nl-ams.scw.cloud', 'nl-ams'],
  ['s3.eu-west-1.example.com', undefined],
])('the region of %s is %s', (host, region) => {
  expect(regionOfHost(host)).toBe(region);
});

test.each<object>([
  { unencrypted: false },
  { unencrypted: undefined, encryptionKey: undefined },
  { serverSideEncryption: undefined },
  { serverSideEncryption: 'aws:kms', kmsKeyId: undefined },
  { serverSideEncryption: 'aes' },
  { serverSideEncryption: 'AES256', kmsKeyId: 'alias/a' },
  { serverSideEncryption: 'aws:kms', kmsKeyId: 'a\nb' },
  { serverSideEncryption: 'AES256', to: 'folder' },
])('the options %j are refused', (options) => {
  const given = { to: 'https://s3.example.com/bucket', credentials, unencrypted: true, ...options } as BackupsOptions;
  expect(() => backupSettingsOf(given, '')).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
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
