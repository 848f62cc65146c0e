import { expect, test } from 'vitest';
import { DroppedSubjects } from './dropped-subjects.js';

const names = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

test('the filter misses none of 100,000 subjects, and mistakes fewer than 1 in 1,000 others for one', () => {
  const added = names('user-', 100_000);
  const filter = new DroppedSubjects().with(added.map((subject, atMs) => [subject, atMs]));
  expect([added.every((subject) => filter.mayHave(subject)), filter.upToMs]).toEqual([true, 99_999]);
  expect(names('device-', 50_000).filter((subject) => filter.mayHave(subject)).length).toBeLessThan(50);
});

test('the bits of a subject are stable, since stored filters depend on them', () => {
  const { bits } = new DroppedSubjects().with([['ada', 1]]);
  expect([...bits.entries()].filter(([, byte]) => byte !== 0).join(' ')).toMatchInlineSnapshot(
    `"34027,1 81617,2 129207,4 176797,8 248580,128"`,
  );
});
