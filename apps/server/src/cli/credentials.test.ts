import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readCredentials } from './credentials.js';

const FILE = import.meta.filename;

test('--token-file takes precedence over FLOTILLA_TOKEN', async () => {
  const environment = { FLOTILLA_TOKEN: 'a.b.c' };
  expect((await readCredentials({}, environment)).token).toBe('a.b.c');
  expect((await readCredentials({ tokenFile: FILE }, environment)).token).toBe(readFileSync(FILE, 'utf8'));
});

test('a token that is given in place of its file is not shown', async () => {
  await expect(readCredentials({ tokenFile: 'a.secret.c' }, {})).rejects.toThrow(/^(?!.*secret).*ENOENT/);
});

test('--tls-ca alone needs a token', async () => {
  await expect(readCredentials({ tlsCa: FILE }, {})).rejects.toThrow('must be given together');
});
