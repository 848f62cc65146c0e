import { expect, test } from 'vitest';
import { BoundedCache } from './bounded-cache.js';

test('a full cache evicts the entries that were set first, until the sizes fit', () => {
  const cache = new BoundedCache<string, number>(10, (_, size) => size);
  const kept = (): string => [...'abcd'].filter((key) => cache.get(key) !== undefined).join('');
  for (const key of 'abca') cache.set(key, 3);
  expect(kept()).toBe('abc');
  cache.set('d', 7);
  expect(kept()).toBe('ad');
  cache.delete('d');
  cache.set('b', 7);
  expect(kept()).toBe('ab');
  cache.clear();
  cache.set('c', 10);
  expect(kept()).toBe('c');
  cache.set('d', 11);
  expect(kept()).toBe('');
});
