import { expect, test } from 'vitest';
import { formerIdOf } from '../migrations/former-release-id.js';
import { type CodeOrigin, releaseOf } from './release-of.js';

const releaseWith = (text: string, origin: CodeOrigin, schema = 1) => {
  const add = Object.assign(() => undefined, { toString: () => text });
  return releaseOf({ schema, migrations: [] }, { commands: { add }, queries: {} }, origin);
};
const [ADD, EDITED, LONGER] = ['(db, a) => a', '(db, a) => a + 1', '(db, a, b) => a'];

const filesOf = (own: string, packages = ''): CodeOrigin => ({
  files: { digest: own + packages, digestWithoutPackages: own, all: [] },
});

test.for<[string, CodeOrigin, string, CodeOrigin, boolean]>([
  ['another layout', {}, '(db,a)=>(a)', {}, true],
  ['another text', {}, EDITED, {}, false],
  ['another text from equal files', filesOf('a'), EDITED, filesOf('a'), true],
  ['more parameters from equal files', filesOf('a'), LONGER, filesOf('a'), false],
  ['other files', { ...filesOf('a'), name: 'v1' }, ADD, { ...filesOf('b'), name: 'v1' }, false],
  ['other packages', filesOf('a', '1'), ADD, filesOf('a', '2'), false],
  ['another name and equal files', { ...filesOf('a'), name: 'v1' }, ADD, { ...filesOf('a'), name: 'v2' }, false],
  ['another name', { name: 'v1' }, ADD, { name: 'v2' }, false],
  ['another text under one name', { name: 'v1' }, EDITED, { name: 'v1' }, false],
])('the id of a release with %s', ([, origin, text, next, hasSameId]) => {
  expect(releaseWith(ADD, origin).id === releaseWith(text, next).id).toBe(hasSameId);
});

test('other migrations make another release of the same code', () => {
  const [one, other] = [1, 2].map((schema) => releaseWith(ADD, filesOf('a'), schema));
  expect([one!.id === other!.id, one!.digest === other!.digest]).toEqual([false, true]);
});

test.for<[CodeOrigin, number, number]>([
  [filesOf('a', 'packages'), 253260496569844, 143093296493836],
  [{ name: 'v1' }, 74022505802745, 114147419582200],
])('a release of %j knows the id and the digest that Flotilla 0.10 computes', ([origin, id, code]) => {
  expect(releaseWith(ADD, origin)).toMatchObject({ formerIds: [id, expect.any(Number)], code });
});

test('the former id of a text with thousands of tokens is the one that Flotilla 0.9 computes', () => {
  const functions = [{ name: 'add', parameters: 1, text: "db.run('a', 1);".repeat(1_024) }];
  expect(formerIdOf(1, functions, undefined)).toBe(166921101590088);
});

test('the words of a function lack its comments, and its former id is the one that Flotilla 0.9 computes', () => {
  expect(releaseWith("(db, { phone_number }) => /* room */ db.run('INSERT guest')", {})).toMatchObject({
    formerIds: [41710589744644],
    functions: [{ name: 'add', parameters: 1, words: ['db', 'phonenumber', 'run', 'insert', 'guest'] }],
  });
});
