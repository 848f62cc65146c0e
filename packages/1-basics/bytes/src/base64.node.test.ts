import { Buffer } from 'node:buffer';
import { expect, test } from 'vitest';
import { fromBase64, fromBase64Url, toBase64, toBase64Url } from './base64.js';

test.each([0, 1, 2, 3, 9_000])('%i bytes have the same base64 as in Node, and are read back', (length) => {
  const bytes = Uint8Array.from({ length }, (_, at) => 255 - at);
  const [plain, forUrls] = [Buffer.from(bytes).toString('base64'), Buffer.from(bytes).toString('base64url')];
  expect([toBase64(bytes), toBase64Url(bytes)]).toEqual([plain, forUrls]);
  expect([fromBase64(` ${plain}\n`), fromBase64Url(forUrls)]).toEqual([bytes, bytes]);
});

test.each(['A', 'AB', 'A=AA', 'AA+-', 'AAé'])('%s is refused in both alphabets', (text) => {
  for (const read of [fromBase64, fromBase64Url]) expect(() => read(text)).toThrow(SyntaxError);
});
