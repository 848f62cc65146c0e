import { expect, test } from 'vitest';
import { ttlText, parseTtl } from './kv-expiry.js';

test.each([
  [1, '0.001s'],
  [5_400_000, '1h30m'],
  [90_061_500, '1d1h1m1.5s'],
])('%i ms are printed as %s, which can be typed back', (ms, text) => {
  expect(ttlText(ms)).toBe(text);
  expect(parseTtl(text)).toBe(ms);
});

test.each(['30', '0s', '-1s', '4000d', 'soon'])('%s is not a time to live', (text) => {
  expect(() => parseTtl(text)).toThrow('a duration with a unit');
});
