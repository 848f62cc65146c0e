import { expect, test } from 'vitest';
import { shellWords } from './shell-words.js';

test.each([
  ['acme-1', 'acme-1'],
  ['=ls', `'=ls'`],
  [`$(x) o'b`, String.raw`'$(x) o'\''b'`],
  [`a\t1'\\`, String.raw`$'a\0111\047\134'`],
  ['\u001B[2J\u202E', String.raw`$'\033\1332J\342\200\256'`],
])('%j is one word for a shell, and only text for a terminal', (word, expected) => {
  expect(shellWords([word])).toBe(expected);
});
