import { expect, test } from 'vitest';
import { valueText } from './value-text.js';

test('a value reads as in code', () => {
  const value = { list: [1, 'a', 2n], map: new Map([[1, new Set([null, {}])]]) };
  expect(valueText(value)).toBe('{list: [1, "a", 2n], map: Map {1 => Set {null, {}}}}');
});

test('nothing of a value is read beyond the cut', () => {
  const wide: unknown[] = [];
  for (let at = 0; at < 1_000; at++) wide.push(wide);
  expect(valueText(wide)).toHaveLength(401);
});
