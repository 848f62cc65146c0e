import { expect, test } from 'vitest';
import { legacyIdOf } from './legacy-release-id.js';
import { type CodeOrigin, releaseOf } from './release-of.js';

const releaseWith = (text: string, origin: CodeOrigin, schema = 1) => {
  const add = Object.assign(() => undefined, { toString: () => text });
  return releaseOf({ schema, migrations: [] }, { commands: { add }, queries: {} }, origin);
};
const [ADD, EDITED, LONGER] = ['(db, a) => a', '(db, a) => a + 1', '(db, a, b) => a'];

test.for<[string, CodeOrigin, string, CodeOrigin, boolean, boolean]>([
  ['another layout', {}, '(db,a)=>(a)', {}, true, false],
  ['another text', {}, EDITED, {}, false, false],
  ['another text from equal files', { files: 'a' }, EDITED, { files: 'a' }, true, true],
  ['more parameters from equal files', { files: 'a' }, LONGER, { files: 'a' }, false, false],
  ['other files', { files: 'a', name: 'v1' }, ADD, { files: 'b', name: 'v1' }, false, false],
  ['another name and equal files', { files: 'a', name: 'v1' }, ADD, { files: 'a', name: 'v2' }, false, true],
  ['another name', { name: 'v1' }, ADD, { name: 'v2' }, false, false],
  ['another text under one name', { name: 'v1' }, EDITED, { name: 'v1' }, true, true],
])('the id and the known code of a release with %s', ([, origin, text, next, hasSameId, hasSameCode]) => {
  const [one, other] = [releaseWith(ADD, origin), releaseWith(text, next)];
  expect([one.id === other.id, one.code !== undefined && one.code === other.code]).toEqual([hasSameId, hasSameCode]);
});

test('other migrations make another release of the same code', () => {
  const [one, other] = [1, 2].map((schema) => releaseWith(ADD, { files: 'a' }, schema));
  expect([one!.id === other!.id, one!.code === other!.code]).toEqual([false, true]);
});

test('the legacy id of a text with thousands of tokens is the one that Flotilla 0.9 computes', () => {
  const functions = [{ name: 'add', parameters: 1, text: "db.run('a', 1);".repeat(1_024) }];
  expect(legacyIdOf(1, functions, undefined)).toBe(166921101590088);
});

test('the words of a function lack its comments, and its legacy id is the one that Flotilla 0.9 computes', () => {
  expect(releaseWith("(db, { phone_number }) => /* room */ db.run('INSERT guest')", {})).toMatchObject({
    legacyId: 41710589744644,
    functions: [{ name: 'add', parameters: 1, words: ['db', 'phonenumber', 'run', 'insert', 'guest'] }],
  });
});
