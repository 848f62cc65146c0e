import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { BACKUP_TOOLS as tools } from './backup-tools.js';

test.each([0, 100, 70_000])('%i bytes are decompressed within their limit, and not beyond it', async (size) => {
  const plain = new Uint8Array(randomBytes(size));
  const packed = await tools.compress(plain);
  expect(await tools.decompress(packed, size)).toEqual(plain);
  expect(await tools.decompress(packed, size - 1)).toBeUndefined();
});

test('bytes that were cut off give no content on Node, and a part of it on Deno', async () => {
  const packed = await tools.compress(new Uint8Array(randomBytes(70_000)));
  const plain = await tools.decompress(packed.subarray(0, 35_000), 70_000);
  expect(plain?.length ?? -1).toBeLessThan('Deno' in globalThis ? 35_000 : 0);
});

test('only the same key and series decrypt, and only unchanged bytes', () => {
  const cipher = tools.cipherOf('key', 'series');
  const plain = Uint8Array.of(1, 2, 3);
  const sealed = cipher.encrypt(plain);
  expect(cipher.encrypt(plain)).not.toEqual(sealed);
  expect(tools.cipherOf('key', 'series').decrypt(sealed)).toEqual(plain);
  expect(tools.cipherOf('other', 'series').decrypt(sealed)).toBeUndefined();
  expect(tools.cipherOf('key', 'other').decrypt(sealed)).toBeUndefined();
  for (const [at, byte] of sealed.entries()) {
    expect(cipher.decrypt(sealed.with(at, byte ^ 1))).toBeUndefined();
    expect(cipher.decrypt(sealed.subarray(0, at))).toBeUndefined();
  }
});
