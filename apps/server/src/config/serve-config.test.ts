import { DEFAULT_GROUP_LIMITS } from '@flotilla/cluster/internal';
import type { ServerConfig } from '@flotilla/node/internal/server';
import { expect, test } from 'vitest';
import { serveConfig } from './serve-config.js';
import { SERVE_SETTINGS } from './serve-settings.js';
import type { SettingValue } from './setting.js';

const configOf = (values: Readonly<Record<string, SettingValue>>): ServerConfig =>
  serveConfig(
    new Map(
      Object.entries({
        listen: ['wss://10.0.0.1:7101'],
        logLevel: 'info',
        logFormat: 'text',
        tlsCa: 'ca.pem',
        tlsCert: 'cert.pem',
        tlsKey: 'key.pem',
        ...values,
      }),
    ),
  );

test('listenPages is added to the listen addresses', () => {
  const { node, listenPages } = configOf({ listenPages: ['wss://10.0.0.1:7102', 'wt://10.0.0.1:7103'] });
  expect(node.listen).toEqual(['wss://10.0.0.1:7101', 'wss://10.0.0.1:7102', 'wt://10.0.0.1:7103']);
  expect(listenPages).toEqual(['wss://10.0.0.1:7102', 'wt://10.0.0.1:7103']);
});

test.each([['tlsCa'], ['tlsCert'], ['tlsKey']])('TLS settings without %s are refused', (key) => {
  expect(() => configOf({ [key]: undefined as unknown as SettingValue })).toThrow('go together');
});

test('dataMount must contain the data folder', () => {
  expect(configOf({ dataFolder: '/srv/disk/data', dataMount: '/srv/disk/' })).toMatchObject({ dataMount: '/srv/disk' });
  expect(configOf({ dataFolder: '/srv/disk', dataMount: '/srv/disk' })).toMatchObject({ dataMount: '/srv/disk' });
  expect(() => configOf({ dataFolder: '/srv/data', dataMount: '/srv/disk' })).toThrow(
    /does not contain the data folder/,
  );
});

test('every setting of a node has a flag, and its value reaches the node', () => {
  const limits = Object.fromEntries(Object.keys(DEFAULT_GROUP_LIMITS).map((limit, place) => [limit, place + 1]));
  const values = Object.fromEntries(
    Object.entries(limits).map(([limit, value]) => [`limits${limit.charAt(0).toUpperCase()}${limit.slice(1)}`, value]),
  );
  const known = new Set(SERVE_SETTINGS.map(({ name }) => name));
  expect(Object.keys(values).filter((name) => !known.has(name))).toEqual([]);
  const { node } = configOf({
    leaseReads: true,
    joinRetryMaxAttempts: 3,
    compactionEntries: 5,
    learnerGroups: ['1', '7'],
    ...values,
  });
  expect(node).toMatchObject({
    leaseReads: true,
    joinRetry: { maxAttempts: 3 },
    compaction: { entries: 5 },
    learnerGroups: [1, 7],
    limits,
  });
});

test('setting names are unique', () => {
  const names = SERVE_SETTINGS.map(({ name }) => name);
  expect(names).toEqual([...new Set(names)]);
});

test.each([
  ['default', {}],
  ['flag', { entries: 10_000 }],
] as const)('a limit of compaction from the source %s reaches the node as %j', (source, compaction) => {
  const values = new Map(
    Object.entries({ listen: [], logLevel: 'info', logFormat: 'text', compactionEntries: 10_000 }),
  );
  expect(serveConfig(values, new Map([['compactionEntries', source]])).node.compaction).toEqual(compaction);
});

test.each([
  [{ backupEveryMs: 60_000 }, 'backupTo'],
  [{ backupTo: '/mnt/backups', backupEveryMs: 999 }, 'backups.everyMs'],
  [{ backupTo: '/mnt/backups', backupKeepDays: 0 }, 'backups.keepDays'],
  [{ backupTo: '/data/backups', dataFolder: '/data' }, 'backups'],
  [{ backupTo: '/mnt/backups' }, 'backups.encryptionKey'],
  [{ backupTo: 'https://s3.example.com/bucket' }, 'credentials'],
])('the settings %j of backups are refused', (values, key) => {
  expect(() => configOf(values)).toThrow(
    expect.objectContaining({ code: 'InvalidConfig', details: expect.objectContaining({ key }) }),
  );
});
