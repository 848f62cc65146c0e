import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decodeTextFile, MalformedText } from './text-file.js';

const utf8 = (text: string) => [...new TextEncoder().encode(text)];
const utf16 = (text: string, order: 'le' | 'be') =>
  Array.from({ length: text.length }, (_, at) => text.charCodeAt(at)).flatMap((unit) =>
    order === 'le' ? [unit & 0xff, unit >> 8] : [unit >> 8, unit & 0xff],
  );
const decoded = (bytes: readonly number[]) => decodeTextFile(Uint8Array.from(bytes));

const TEXT = '{"name": "Käthe 𝄞"}\n';

describe('a text file', () => {
  test.each([
    ['UTF-8', utf8(TEXT)],
    ['UTF-8 with a mark', [0xef, 0xbb, 0xbf, ...utf8(TEXT)]],
    ['UTF-16 LE with a mark', [0xff, 0xfe, ...utf16(TEXT, 'le')]],
    ['UTF-16 BE with a mark', [0xfe, 0xff, ...utf16(TEXT, 'be')]],
  ])('a file in %s is decoded', (_, bytes) => {
    expect(decoded(bytes)).toBe(TEXT);
  });

  test('all line endings are normalized to LF', () => {
    expect(decoded(utf8('a\r\nb\rc\nd'))).toBe('a\nb\nc\nd');
  });

  test('a literal U+FFFD is not mistaken for a decoding error', () => {
    expect(decoded(utf8('a\uFFFD'))).toBe('a\uFFFD');
  });

  test.each([
    ['a legacy code page', [...utf8('a\r\nb: "'), 0xfc, ...utf8('"\n')]],
    ['a code page that looks like UTF-8 for a byte', [0x7b, 0xe4, 0x74]],
    ['a file that was cut off', [...utf8('a\n'), 0xe2, 0x82]],
    ['an odd number of bytes in UTF-16', [...utf16('\uFEFFa\nb', 'le'), 0x41]],
    ['half a surrogate pair', utf16('\uFEFFa\n\ud834b', 'be')],
    ['UTF-16 LE without a mark', utf16('{}', 'le')],
    ['UTF-16 BE without a mark', utf16('{}', 'be')],
    ['UTF-32', [0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]],
    ['UTF-32 without a mark', [0, 0, 0, 0x61]],
  ])('%s is refused', (_, bytes) => {
    expect(() => decoded(bytes)).toThrow(MalformedText);
  });

  test('replace mode accepts free text in any code page', () => {
    expect(decodeTextFile(Uint8Array.of(0xfc, 0x0d, 0x41), { malformed: 'replace' })).toBe('\uFFFD\nA');
  });

  test('any text that begins with ASCII round-trips in each encoding', async () => {
    const text = fc.string({ unit: 'grapheme' }).map((rest) => `{${rest.replaceAll('\r', '').replaceAll('\0', '')}}`);
    await fc.assert(
      fc.property(text, (each) => {
        for (const bytes of [utf8(each), utf16(`\uFEFF${each}`, 'le'), utf16(`\uFEFF${each}`, 'be')])
          expect(decoded(bytes)).toBe(each);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  test('arbitrary bytes either decode or are refused', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        try {
          expect(typeof decodeTextFile(bytes)).toBe('string');
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedText);
        }
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});
