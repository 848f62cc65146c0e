import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type CertificateFile, readText, writeFiles } from './certificate-files.js';

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'flotilla-files-'));
});
afterEach(async () => await rm(folder, { recursive: true }));

const file = (name: string, text: string, access: CertificateFile['access'] = 'public'): CertificateFile => ({
  path: join(folder, name),
  text,
  access,
});

describe('certificate files', () => {
  test('keys are readable only by their owner, and missing folders are created', async () => {
    await writeFiles([file('new/cert.pem', 'c'), file('new/key.pem', 'k', 'secret')], 'keep');
    const mode = async (path: string) => (await stat(join(folder, path))).mode & 0o777;
    expect(await mode('new/key.pem')).toBe(0o600);
    expect((await mode('new/cert.pem')) & 0o022).toBe(0);
    expect(await mode('new')).toBe(0o700);
    expect((await readdir(join(folder, 'new'))).toSorted()).toEqual(['cert.pem', 'key.pem']);
  });

  test('if one file exists, none is written', async () => {
    await writeFile(join(folder, 'key.pem'), 'former');
    const files = [file('cert.pem', 'c'), file('key.pem', 'k', 'secret')];
    await expect(writeFiles(files, 'keep')).rejects.toMatchObject({
      code: 'InvalidArgument',
      message: expect.stringMatching(/key\.pem exists; nothing was written/),
    });
    expect(await readdir(folder)).toEqual(['key.pem']);
    expect(await readFile(join(folder, 'key.pem'), 'utf8')).toBe('former');
  });

  test('an existing file with the same content is accepted', async () => {
    await writeFile(join(folder, 'ca.pem'), 'a');
    await writeFiles([file('ca.pem', 'a'), file('cert.pem', 'c')], 'keep');
    expect((await readdir(folder)).toSorted()).toEqual(['ca.pem', 'cert.pem']);
  });

  test('overwrite replaces the files, and makes a world-readable key private', async () => {
    await writeFile(join(folder, 'key.pem'), 'former', { mode: 0o644 });
    await writeFiles([file('key.pem', 'k', 'secret')], 'overwrite');
    expect(await readFile(join(folder, 'key.pem'), 'utf8')).toBe('k');
    expect((await stat(join(folder, 'key.pem'))).mode & 0o777).toBe(0o600);
    expect(await readdir(folder)).toEqual(['key.pem']);
  });

  test('if a file cannot be written, those written before it are removed', async () => {
    await writeFile(join(folder, 'file'), '');
    await expect(
      writeFiles([file('cert.pem', 'c'), file('file/key.pem', 'k', 'secret')], 'keep'),
    ).rejects.toMatchObject({
      code: 'InvalidArgument',
    });
    expect(await readdir(folder)).toEqual(['file']);
  });

  test.each([
    ['UTF-16 with CRLF', Buffer.from('\uFEFF-----BEGIN X-----\r\n', 'utf16le')],
    ['UTF-8 with a byte order mark', Buffer.from('\uFEFF-----BEGIN X-----\n')],
  ])('a file in %s is decoded correctly', async (_, bytes) => {
    await writeFile(join(folder, 'x'), bytes);
    expect(await readText(join(folder, 'x'), '')).toBe('-----BEGIN X-----\n');
  });

  test('the text around certificates may be in any code page', async () => {
    await writeFile(join(folder, 'x'), Buffer.from('CN=Käthe\n-----BEGIN X-----\n', 'latin1'));
    expect(await readText(join(folder, 'x'), '')).toContain('\n-----BEGIN X-----\n');
  });

  test('the error for a missing file names it and says how to create it', async () => {
    await expect(readText(join(folder, 'x'), 'Make it so')).rejects.toMatchObject({
      code: 'InvalidArgument',
      message: expect.stringMatching(/x cannot be read: .*ENOENT.*\. Make it so/),
    });
  });
});
