import { FlotillaError } from '@flotilla/errors';
import { createLogger, printable, printableJson } from '@flotilla/node/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { reportError } from '../errors/report-error.js';
import { linesOf } from './bytes-text.js';

const EVIL = 'x\u001B]0;title\u0007\u009B2J\u007F\u202E\r\nforged';
const OBEYED = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/u;

test('no text keeps a control character, and JSON keeps its value', async () => {
  const unit = fc.oneof(
    fc.integer({ min: 0, max: 0xff }),
    fc.integer({ min: 0x2000, max: 0x206f }),
    fc.constant(0x61c),
  );
  await fc.assert(
    fc.property(fc.string({ unit: unit.map((code) => String.fromCharCode(code)) }), (text) => {
      expect(printable(text) + printableJson({ [text]: text })).not.toMatch(OBEYED);
      expect(JSON.parse(printableJson([text]))).toEqual([text]);
    }),
  );
  expect(printable('größe 日本 a\\b')).toBe('größe 日本 a\\b');
});

test('a value keeps its line breaks and tabs on a terminal, unless it has other control characters', () => {
  const shown = (text: string) => linesOf(new TextEncoder().encode(text));
  expect(shown('{\r\n\t"a": 1\n}')).toBe('{\r\n\t"a": 1\n}');
  expect(shown('a\rb')).toBe('"a\\rb"');
});

test.each(['text', 'json'] as const)('log lines and errors in %s are one line of text', (format) => {
  const written: string[] = [];
  const write = (text: string) => void written.push(text);
  const logger = createLogger({ level: 'info', format, write, wallClock: () => 0 });
  logger.info('joined', { name: EVIL, word: '\u001B[2J', labels: [EVIL], error: new Error(EVIL) });
  reportError(new FlotillaError('NotReady', { message: EVIL, details: { reason: EVIL } }), write, format);
  expect(written).toHaveLength(2);
  for (const text of written) expect(text.slice(0, -1)).not.toMatch(OBEYED);
});
