import { expect, test } from 'vitest';
import { type GrantFlags, grantsOf } from './token-grants.js';

const CRM = { machine: 'crm', follow: true };

test.each<[GrantFlags, object[]]>([
  [{ ...CRM, instances: ['acme', 'Acme Inc.'] }, [{ key: 'acme' }, { key: 'Acme Inc.' }]],
  [{ ...CRM, instances: ['acme/'], exact: true }, [{ key: 'acme/' }]],
  [{ ...CRM, instancePrefixes: ['acme/'] }, [{ prefix: 'acme/' }]],
  [{ ...CRM, all: ['instances'] }, [{ all: true }]],
  [{ machine: 'crm', index: 'byName', query: ['name'] }, [{ index: 'byName' }]],
  [
    { read: ['users/ada', 'room/'], lock: ['nightly'] },
    [{ key: 'users/ada' }, { prefix: 'room/' }, { key: 'nightly' }],
  ],
  [{ read: ['room/'], exact: true }, [{ key: 'room/' }]],
  [
    { all: ['read'], write: ['a/'] },
    [
      { keyspace: 0, prefix: '', allow: ['read'] },
      { prefix: 'a/', allow: ['write'] },
    ],
  ],
])('the flags %j open what they name', (flags, grants) => {
  expect(grantsOf(flags)).toMatchObject(grants);
});

test.each(['read', 'write', 'lock', 'instances', 'instancePrefixes'])('an empty %s grants nothing', (name) => {
  expect(() => grantsOf({ ...CRM, [name]: ['a.', ''] })).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
});

test.each([{ instances: ['acme/'] }, { instancePrefixes: ['acme'] }])('%j confuses key and prefix', (flags) => {
  expect(() => grantsOf({ ...CRM, ...flags })).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
});
