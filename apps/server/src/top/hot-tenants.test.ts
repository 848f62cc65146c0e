import { expect, test } from 'vitest';
import { hotTenants, isolationAdvice } from './hot-tenants.js';

type Rates = [callsPerSecond: number, runMsPerSecond: number];

test.each<[string, Rates[], number, object[]]>([
  [
    'most of the calls',
    [
      [300, 9],
      [100, 9],
    ],
    2,
    [{ key: '0', of: 'calls', share: 0.75 }],
  ],
  [
    'most of the time, before one with most calls',
    [
      [300, 100],
      [1, 900],
    ],
    2,
    [{ key: '1', of: 'time' }],
  ],
  [
    'only half',
    [
      [300, 300],
      [300, 300],
    ],
    2,
    [],
  ],
  ['all of a quiet group', [[199, 199]], 2, []],
  ['a group with one vShard', [[900, 900]], 1, []],
])('whether a tenant is hot: %s', (_, rates, vshardCount, expected) => {
  const place = { database: 'default', group: 1, leader: 1, bytes: 0 };
  const tenants = rates.map(([callsPerSecond, runMsPerSecond], at) => ({
    ...place,
    key: `${at}`,
    callsPerSecond,
    runMsPerSecond,
  }));
  expect(hotTenants(tenants, [{ group: 1, vshardCount }])).toMatchObject(expected);
});

test.each([
  ['default', null, ['  flotilla tenant isolate --endpoints ws://a']],
  ['shop', '-a b', [`  flotilla tenant isolate --database shop --endpoints ws://a -- '-a b'`]],
  ['default', 'a\0b', []],
])('the advice for %s and the key %j has a command only if that names this tenant', (database, key, commands) => {
  const hot = { database, key, group: 1, of: 'calls', share: 1 } as const;
  expect(isolationAdvice([hot], { endpoints: 'ws://a', timeoutMs: 1 }).slice(1)).toEqual(commands);
});
