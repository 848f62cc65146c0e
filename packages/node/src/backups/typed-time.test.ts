import { isFlotillaError } from '@flotilla/errors';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { zonedText } from './time-zones.js';
import { parseTime } from './typed-time.js';

const NOW = Date.parse('2027-01-04T09:30Z');
const ZONE = 'Europe/Berlin';

test.each<[unknown, string]>([
  ['2027-01-03T14:04Z', '2027-01-03T14:04Z'],
  ['2027-01-03t14:04:05.678999z', '2027-01-03T14:04:05.678Z'],
  ['2027-01-03T14:04+05:30', '2027-01-03T08:34Z'],
  ['2027-01-03 14:04:05 -0800', '2027-01-03T22:04:05Z'],
  ['2027-01-03 14:04:05+00', '2027-01-03T14:04:05Z'],
  [' 2027-01-03  14:04 UTC\n', '2027-01-03T14:04Z'],
  ['2027-01-03 14:04 UTC+2', '2027-01-03T12:04Z'],
  ['2027-01-03 14:04 America/New_York', '2027-01-03T19:04Z'],
  ['2027-01-03 9:04 Asia/Tokyo', '2027-01-03T00:04Z'],
  ['2027-01-03 UTC', '2027-01-03T00:00Z'],
  ['2026-09-06 America/Santiago', '2026-09-06T04:00Z'],
  ['23:00 Pacific/Honolulu', '2027-01-04T09:00Z'],
  ['10 minutes ago', '2027-01-04T09:20Z'],
  ['2h ago', '2027-01-04T07:30Z'],
  ['1h30m ago', '2027-01-04T08:00Z'],
  ['An hour ago', '2027-01-04T08:30Z'],
  ['now', '2027-01-04T09:30Z'],
  [NOW, '2027-01-04T09:30Z'],
  [new Date(NOW), '2027-01-04T09:30Z'],
])('%j is %s in any zone', (given, expected) => {
  expect(parseTime(given, NOW, ZONE)).toEqual({ ms: Date.parse(expected) });
});

test.each([
  ['2027-01-03 14:04', '2027-01-03T13:04Z'],
  ['2026-07-03T14:04:05', '2026-07-03T12:04:05Z'],
  ['2027-01-03', '2027-01-02T23:00Z'],
  ['14:04', '2027-01-03T13:04Z'],
  ['10:30', '2027-01-04T09:30Z'],
  ['2:04pm', '2027-01-03T13:04Z'],
  ['12 AM', '2027-01-03T23:00Z'],
  ['yesterday 14:04', '2027-01-03T13:04Z'],
  ['Yesterday at 12:00 pm', '2027-01-03T11:00Z'],
  ['today', '2027-01-03T23:00Z'],
  ['2026-10-25 02:30', '2026-10-25T00:30Z'],
])('%j is %s in the local zone, which is named', (given, expected) => {
  expect(parseTime(given, NOW, ZONE)).toEqual({ ms: Date.parse(expected), assumedZone: ZONE });
});

test.each<unknown>([
  '',
  '14',
  '1799055000',
  '03/01/2027',
  '3.1.27 14:04',
  '03-01-2027',
  'monday',
  '2027-01-03T',
  '2027-01-0314:04',
  '2027-02-30',
  '2027-13-01',
  '24:00',
  '14:60',
  '14:04pm',
  '0am',
  '2026-03-29 02:30',
  '1969-12-31 UTC',
  '14:04 IST',
  '14:04 Europe/Nowhere',
  '14:04+25:00',
  '1 month ago',
  '-5m ago',
  'ago',
  '9999999 days ago',
  `now${' '.repeat(100)}`,
  -1,
  Number.NaN,
  Infinity,
  new Date(Number.NaN),
  null,
  {},
])('%j is refused', (given) => {
  expect(() => parseTime(given, NOW, ZONE)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
});

test('a time of day alone is the last such time, also in the repeated hour', () => {
  expect(parseTime('02:45', Date.parse('2026-10-25T01:10Z'), ZONE).ms).toBe(Date.parse('2026-10-25T00:45Z'));
});

test('a printed time is read as the same moment, or as the earlier moment of a repeated hour', () => {
  const zones = fc.constantFrom(...Intl.supportedValuesOf('timeZone').filter((zone) => zone.includes('/')));
  fc.assert(
    fc.property(fc.integer({ min: 1e9, max: 2e9 }), zones, (seconds, zone) => {
      const text = zonedText(seconds * 1000, zone);
      const { ms } = parseTime(text, NOW);
      return ms <= seconds * 1000 && zonedText(ms, zone) === text;
    }),
  );
});

test('any text gives a time or InvalidArgument', () => {
  const words = [
    '2027-01-03',
    '0000-00-00',
    '14:04',
    ':59',
    '9',
    '.',
    'T',
    'Z',
    ' ',
    '+',
    '-',
    'pm',
    'h',
    ' ago',
    'today',
    ZONE,
  ];
  const texts = fc.array(fc.oneof({ arbitrary: fc.constantFrom(...words), weight: 9 }, fc.string()), { maxLength: 6 });
  fc.assert(
    fc.property(texts, (parts) => {
      try {
        return Number.isSafeInteger(parseTime(parts.join(''), NOW, ZONE).ms);
      } catch (error) {
        return isFlotillaError(error, 'InvalidArgument');
      }
    }),
    { numRuns: 3000 },
  );
});

test('the refusal of a time that daylight saving skips names the zone', () => {
  expect(() => parseTime('2026-03-29 02:30', NOW, ZONE)).toThrow(ZONE);
});
