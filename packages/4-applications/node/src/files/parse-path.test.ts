import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parsePath, type PathHost } from './parse-path.js';

const linux: PathHost = { isWindows: false, home: () => '/ada', exists: () => false, warn: expect.unreachable };
const windows: PathHost = { ...linux, isWindows: true };

test.each(['-', 'data', './~/data', '/srv/a\\x2db', '~draft.txt', 'a/$b', 'c:d'])('%s stays as it is', (text) => {
  expect(parsePath(text, '--out', linux)).toBe(text);
});

test('a leading ~ is the home folder', () => {
  expect(parsePath('~', '--out', linux)).toBe(join('/ada'));
  expect(parsePath('~/data', '--out', linux)).toBe(join('/ada', 'data'));
  expect(parsePath('~\\data', '--out', windows)).toBe(join('/ada', '\\data'));
  expect(() => parsePath('~/data', '--out', { ...linux, home: () => undefined })).toThrow(/--allow-sys=homedir/);
});

test.each(['C:\\flotilla\\new', 'c:/flotilla', '\\\\nas\\share', '.\\data'])('%s is a path only on Windows', (text) => {
  expect(parsePath(text, '--out', windows)).toBe(text);
  expect(() => parsePath(text, '--out', linux)).toThrow(/--out: .* is a Windows path/);
});

test.each([
  [JSON.parse('"C:\\flotilla\\new"') as string, /backslash twice/],
  ['/srv/data\r', /carriage return/],
  ['$HOME/data', /variable/],
  ['%APPDATA%\\flotilla', /variable/],
  ['~ada/data', /home folder of a user/],
  ['"/srv/data"', /quotes/],
])('%j is refused with the cause', (text, cause) => {
  expect(() => parsePath(text, 'dataFolder', windows)).toThrow(cause);
});

test.each(['~/data', '$HOME/data', 'C:\flotilla\new'])('a folder that exists as %j stays in use', (text) => {
  const warnings: string[] = [];
  const host: PathHost = { ...linux, exists: (path) => path === text, warn: (message) => void warnings.push(message) };
  expect(parsePath(text, 'dataFolder', host)).toBe(text);
  expect(warnings).toEqual([expect.stringMatching(/^dataFolder: .* because it exists/)]);
});
