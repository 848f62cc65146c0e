import { isFlotillaError } from '@flotilla/errors';
import * as fc from 'fast-check';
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
  ['1H30M ago', '2027-01-04T08:00Z'],
  ['5 MINUTES AGO', '2027-01-04T09:25Z'],
  ['now', '2027-01-04T09:30Z'],
  ['Sun Jan  3 14:04:05 UTC 2027', '2027-01-03T14:04:05Z'],
  ['Sun Jan  3 02:04:05 PM CET 2027', '2027-01-03T13:04:05Z'],
  ['Sun 03 Jan 2027 02:04:05 PM EST', '2027-01-03T19:04:05Z'],
  ['Sun  3 Jan 14:04:05 -03 2027', '2027-01-03T17:04:05Z'],
  ['Sun, 03 Jan 2027 14:04:05 GMT', '2027-01-03T14:04:05Z'],
  ['Sunday, 03-Jan-27 14:04:05 GMT', '2027-01-03T14:04:05Z'],
  ['Sun, 3 Jan 2027 14:04:05 +0100', '2027-01-03T13:04:05Z'],
  ['Sun Jan 03 2027 14:04:05 GMT+0100 (Central European Standard Time)', '2027-01-03T13:04:05Z'],
  ['2027-01-03T14:04:05.678Z (2027-01-03 15:04:05.678 Europe/Berlin),', '2027-01-03T14:04:05.678Z'],
  ['20270103T140405678Z', '2027-01-03T14:04:05.678Z'],
  ['1799055000', '2027-01-04T09:30Z'],
  ['@1799055000.007', '2027-01-04T09:30:00.007Z'],
  ['1799055000123', '2027-01-04T09:30:00.123Z'],
  ['14:05 UTC yesterday', '2027-01-03T14:05Z'],
  ['14:05 yesterday Asia/Tokyo', '2027-01-03T05:05Z'],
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
  ['14:05 yesterday', '2027-01-03T13:05Z'],
  ['2:05 pm on 3 January 2027', '2027-01-03T13:05Z'],
  ['2027/01/03', '2027-01-02T23:00Z'],
  ['2027/1/3 14:04', '2027-01-03T13:04Z'],
  ['3 Jan 2027', '2027-01-02T23:00Z'],
  ['January 3rd, 2027 at 2:04 PM', '2027-01-03T13:04Z'],
  ['today', '2027-01-03T23:00Z'],
  ['2026-10-25 02:30', '2026-10-25T00:30Z'],
])('%j is %s in the local zone, which is named', (given, expected) => {
  expect(parseTime(given, NOW, ZONE)).toEqual({ ms: Date.parse(expected), assumedZone: ZONE });
});

test.each<unknown>([
  '',
  '14',
  '20270103',
  '1M ago',
  '1 M ago',
  'Mon, 03 Jan 2027 14:04:05 GMT',
  '31 Feb 2027',
  '3 Jam 2027',
  '3 Jan 27',
  'Sun Jan 3 14:04:05 CST 2027',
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

test('in UTC, a time of day that may be a past one of a zone further east is marked', () => {
  const now = Date.parse('2027-01-04T13:20Z');
  expect(parseTime('14:04', now, 'UTC')).toMatchObject({ ms: Date.parse('2027-01-03T14:04Z'), mayMeanToday: true });
  expect(parseTime('13:04', now, 'UTC')).not.toHaveProperty('mayMeanToday');
  expect(parseTime('23:50', Date.parse('2027-01-04T00:10Z'), 'UTC')).not.toHaveProperty('mayMeanToday');
});

test('the zone of this computer decides what an ambiguous abbreviation means', () => {
  const hourIn = (zone: string) => new Date(parseTime('Sun Jan 3 14:00:00 CST 2027', NOW, zone).ms).getUTCHours();
  expect(['America/Chicago', 'Asia/Shanghai'].map(hourIn)).toEqual([20, 6]);
});

test('a printed time is read as the same moment, also in a repeated hour', async () => {
  const zones = fc.constantFrom('EST5EDT', ...Intl.supportedValuesOf('timeZone'));
  const repeated = ['2026-10-25T00:30:00.001Z', '2026-10-25T01:30:00.001Z'].map((text) => Date.parse(text));
  await fc.assert(
    fc.property(fc.integer({ min: 1e12, max: 2e12 }), zones, (ms, zone) => {
      return [zonedText(ms, zone), String(ms), String(ms / 1000)].every((text) => parseTime(text, NOW).ms === ms);
    }),
    { examples: repeated.map((ms): [number, string] => [ms, ZONE]) },
  );
});

test('any text gives a time or InvalidArgument', async () => {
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
    'Jan',
    'Sun, ',
    '2027',
    '/',
    '@',
    ZONE,
  ];
  const texts = fc.array(fc.oneof({ arbitrary: fc.constantFrom(...words), weight: 9 }, fc.string()), { maxLength: 6 });
  await fc.assert(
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
