import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readPemFile, readTextFile } from './read-text.js';

const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const FROM_WINDOWS = `\uFEFF${PEM.replaceAll('\n', '\r\n')}`;

async function fileWith(...parts: readonly Uint8Array[]): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-text-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'file'), Buffer.concat(parts));
  return join(folder, 'file');
}

test.each([
  ['utf8', 'utf8'],
  ['utf16le', 'utf16le'],
] as const)('a PEM file joined from files in %s and %s has both certificates', async (first, second) => {
  const path = await fileWith(Buffer.from(FROM_WINDOWS, first), Buffer.from(FROM_WINDOWS, second));
  expect(await readPemFile(path)).toBe(PEM + PEM);
});

test('a PEM file that mixes encodings is refused, so that no certificate is skipped', async () => {
  const path = await fileWith(Buffer.from(FROM_WINDOWS, 'utf8'), Buffer.from(FROM_WINDOWS, 'utf16le'));
  await expect(readPemFile(path)).rejects.toMatchObject({ name: 'MalformedText' });
});

test('a text file above 16 MiB is refused', async () => {
  await expect(readTextFile(await fileWith(Buffer.alloc(16 * 1_048_576 + 1, ' ')))).rejects.toThrow(/at most/);
});
