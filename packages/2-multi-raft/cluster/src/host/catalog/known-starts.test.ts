import type { Hello } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { KnownStarts, NO_STARTS, withStart } from './known-starts.js';

test.for([
  { name: 'lacks that start', folder: { starts: { ...NO_STARTS, own: [100] }, groups: [1] }, isCopy: true },
  { name: 'has that start', folder: { starts: { ...NO_STARTS, own: [100, 200] }, groups: [1] }, isCopy: false },
  { name: 'knows only later ones', folder: { starts: { ...NO_STARTS, own: [250] }, groups: [1] }, isCopy: false },
  { name: 'is from a release that recorded none', folder: { groups: [1] }, isCopy: true },
  { name: 'is empty', folder: { groups: [] }, isCopy: false },
])('a peer has seen a start, and the folder $name: it is a copy: $isCopy', ({ folder, isCopy }) => {
  const starts = new KnownStarts(withStart(folder, 300), async () => undefined);
  expect(starts.isForgotten(1, { starts: new Map([[1, 200]]) } as unknown as Hello)).toBe(isCopy);
});
