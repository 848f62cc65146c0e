import { expect, test } from 'vitest';
import { SERVE_SETTINGS } from './serve-settings.js';
import { parseNumber, unitOf } from './units.js';

test.each([
  ['quotaBytes', '2GB', 2e9],
  ['quotaBytes', '64 MB', 64e6],
  ['quotaBytes', '2GiB', 2 ** 31],
  ['quotaBytes', '512Mi', 2 ** 29],
  ['quotaBytes', '1.5g', 1.5 * 2 ** 30],
  ['quotaBytes', '0.1B', 1],
  ['limitsApplyBytesMax', '1e6', 1e6],
  ['tickMs', '50ms', 50],
  ['ttlMs', '1.1s', 1_100],
  ['ttlMs', '1h 30m', 5_400_000],
  ['timeoutS', '2min', 120],
  ['seconds', '5', 5],
])('%s reads %s as %d', (name, text, number) => {
  expect(parseNumber(text, unitOf(name))).toBe(number);
});

test.each([
  ['quotaBytes', '1,5GB'],
  ['quotaBytes', '-1GB'],
  ['quotaBytes', '5s'],
  ['quotaBytes', '50%'],
  ['ttlMs', '2GB'],
  ['ttlMs', '1M'],
  ['ttlMs', '1m30'],
  ['ttlMs', ''],
  ['numGroups', '1k'],
])('%s refuses %j', (name, text) => {
  expect(parseNumber(text, unitOf(name))).toBeNaN();
});

test('every setting in bytes accepts a size with a unit', () => {
  const sizes = SERVE_SETTINGS.filter(({ kind, description }) => kind === 'number' && /\bbytes\b/.test(description));
  expect(new Set(sizes.map(({ name }) => parseNumber('1KiB', unitOf(name))))).toEqual(new Set([1_024]));
});
