import { expect, test } from 'vitest';
import { durationText, jsonText, printable, sizeText } from './shown-text.js';

test('control characters and marks that reverse text are escaped, and line feeds stay', () => {
  expect(printable('a\u0000b\u202ec\nä')).toBe('a\\u0000b\\u202ec\nä');
});

test('JSON is broken into lines only where it is long', () => {
  const state = { seats: ['A7', 'B2'].map((seat) => [seat, { guest: 'ada' }]), open: null };
  expect(jsonText(state).split('\n')).toEqual([
    '{',
    '  "seats": [',
    '    ["A7",{"guest":"ada"}],',
    '    ["B2",{"guest":"ada"}]',
    '  ],',
    '  "open": null',
    '}',
  ]);
});

test('a duration has its two largest units', () => {
  const times = [0, 999, 59_999, 3_600_000, 3_725_000, 90_000_000];
  expect(times.map(durationText)).toEqual(['0 ms', '999 ms', '59 s', '1 h', '1 h 2 min', '1 d 1 h']);
});

test('a size has the largest unit that fits', () => {
  expect([0, 1_023, 1_536, 2 ** 30].map(sizeText)).toEqual(['0 B', '1023 B', '1.5 KiB', '1 GiB']);
});
