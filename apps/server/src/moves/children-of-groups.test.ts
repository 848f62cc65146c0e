import { expect, test } from 'vitest';
import { withChildren } from './children-of-groups.js';

test('groups are followed by their children and grandchildren, whichever member holds those', () => {
  const reportOf = (parents: Record<number, number>) => ({
    groups: Object.entries(parents).map(([group, incarnation]) => ({ group: Number(group), incarnation })),
  });
  expect(withChildren([2], [reportOf({ 5: 3, 4: 1 }), reportOf({ 1: 0, 2: 0, 3: 2 })] as never)).toEqual([2, 3, 5]);
});
