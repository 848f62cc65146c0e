import { expect, test } from 'vitest';
import { grantCommand, type NamedGrant } from './grant-command.js';

test.each<[NamedGrant, string]>([
  [{ prefix: '_machine/', allow: ['read', 'write'] }, '--read _machine/ --write _machine/'],
  [{ keyspace: 0, prefix: '', allow: ['read'] }, '--all read'],
  [{ keyspace: 'shop', prefix: 'user/1', allow: ['read'] }, '--keyspace shop --read user/'],
  [{ key: "a'; b/", allow: ['lock'] }, String.raw`--lock='a'\''; b/' --exact`],
  [{ machine: 'hall', index: 'byGuest', state: true }, '--machine hall --index byGuest --state'],
  [{ machine: 'hall', key: 'a', follow: true }, '--machine hall --instances a --exact --follow'],
])('the command for %j ends in %s', (grant, flags) => {
  expect(grantCommand(grant).split('--subject me ')[1]).toBe(flags);
});
