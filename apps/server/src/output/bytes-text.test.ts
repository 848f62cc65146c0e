import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonField, textOf } from './bytes-text.js';

const bytes = (text: string) => new TextEncoder().encode(text);

/** Decodes a printed line. */
function read(text: string): Uint8Array {
  if (text.startsWith('base64:')) return Uint8Array.from(Buffer.from(text.slice('base64:'.length), 'base64'));
  return bytes(text.startsWith('"') ? (JSON.parse(text) as string) : text);
}

test.each([
  ['text', 'Käthe 🚢 {"a": 1}', 'Käthe 🚢 {"a": 1}'],
  ['text of two lines', 'a\nb', '"a\\nb"'],
  ['a code that colours a terminal', '\u001B[31mred', '"\\u001b[31mred"'],
  ['a control character beyond ASCII', 'a\u009B', '"a\\u009b"'],
  ['text with the prefix base64:', 'base64:AAAA', '"base64:AAAA"'],
  ['text in quotes', '"a"', '"\\"a\\""'],
  ['nothing', '', ''],
])('%s is shown as text', (_, text, shown) => {
  expect(textOf(bytes(text))).toBe(shown);
});

test('bytes that are not UTF-8 are shown in base64', () => {
  expect(textOf(Uint8Array.of(0xff, 0))).toBe('base64:/wA=');
  expect(jsonField('key', Uint8Array.of(0xff, 0))).toEqual({ keyBase64: '/wA=' });
});

test('a byte order mark is part of the text', () => {
  expect(jsonField('key', bytes('\uFEFFa'))).toEqual({ key: '\uFEFFa' });
});

test('any bytes are printed on one line, and can be decoded from it', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'ab"\\\n\t\u001B\u0085\uFEFFé🚢') }).map(bytes);
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 20 }), text), (value) => {
      const shown = textOf(value);
      expect(shown).not.toMatch(/[\n\r\t]/);
      expect(read(shown)).toEqual(Uint8Array.from(value));
    }),
    { seed: 1, numRuns: 200 },
  );
});
