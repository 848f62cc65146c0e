import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decodeTextFile, MalformedText } from './text-file.js';

const utf8 = (text: string) => [...new TextEncoder().encode(text)];
const utf16 = (text: string, order: 'le' | 'be') =>
  Array.from({ length: text.length }, (_, at) => text.charCodeAt(at)).flatMap((unit) =>
    order === 'le' ? [unit & 0xff, unit >> 8] : [unit >> 8, unit & 0xff],
  );
const decoded = (bytes: readonly number[]) => decodeTextFile(Uint8Array.from(bytes));
const refusal = (bytes: readonly number[]) => {
  try {
    decoded(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(MalformedText);
    return (error as MalformedText).message;
  }
  throw new Error('it was read');
};

const TEXT = '{"name": "Käthe 𝄞"}\n';

describe('a text file', () => {
  test.each([
    ['UTF-8', utf8(TEXT)],
    ['UTF-8 with a mark', [0xef, 0xbb, 0xbf, ...utf8(TEXT)]],
    ['UTF-16 LE with a mark', [0xff, 0xfe, ...utf16(TEXT, 'le')]],
    ['UTF-16 BE with a mark', [0xfe, 0xff, ...utf16(TEXT, 'be')]],
    ['UTF-16 LE', utf16(TEXT, 'le')],
    ['UTF-16 BE', utf16(TEXT, 'be')],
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
    [
      'a legacy code page',
      [...utf8('a\r\nb: "'), 0xfc, ...utf8('"\n')],
      /^line 2: byte 0xFC is not valid UTF-8.*code page/,
    ],
    ['a code page that looks like UTF-8 for a byte', [0x7b, 0xe4, 0x74], /^line 1: byte 0xE4 is not valid UTF-8/],
    ['a file that was cut off', [...utf8('a\n'), 0xe2, 0x82], /^line 2: .*ends in the middle of a character/],
    [
      'an odd number of bytes in UTF-16',
      [...utf16('a\nb', 'le'), 0x41],
      /^line 2: .*ends in the middle of a character/,
    ],
    ['half a surrogate pair', [...utf16('a\n\ud834b', 'be')], /^line 2: incomplete character in UTF-16BE/],
    ['UTF-32', [0xff, 0xfe, 0, 0, 0x61, 0, 0, 0], /UTF-32/],
    ['UTF-32 without a mark', [0, 0, 0, 0x61], /UTF-32/],
  ])('%s is refused with the line and the cause', (_, bytes, message) => {
    expect(refusal(bytes)).toMatch(message);
  });

  test('replace mode accepts free text in any code page', () => {
    expect(decodeTextFile(Uint8Array.of(0xfc, 0x0d, 0x41), { malformed: 'replace' })).toBe('\uFFFD\nA');
  });

  test('any text that begins with ASCII round-trips in each encoding', async () => {
    const text = fc.string({ unit: 'grapheme' }).map((rest) => `{${rest.replaceAll('\r', '').replaceAll('\0', '')}}`);
    await fc.assert(
      fc.property(text, (each) => {
        for (const bytes of [utf8(each), utf16(each, 'le'), utf16(each, 'be')]) expect(decoded(bytes)).toBe(each);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  test('arbitrary bytes either decode or are refused with a line number', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        try {
          expect(typeof decodeTextFile(bytes)).toBe('string');
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedText);
          expect((error as MalformedText).line).toBeGreaterThanOrEqual(1);
        }
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});
