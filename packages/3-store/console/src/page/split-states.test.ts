import { expect, test } from 'vitest';
import { splitStates } from './split-states.js';

test('a split has one row, with the bytes of the copy while this server has one', () => {
  const splits = [1, 2].map((group) => ({ group, child: group + 6 }));
  const splitCopies = [{ group: 1, child: 7, step: 'copying', copiedBytes: 1_024, totalBytes: 4_096 } as const];
  expect(splitStates({ splits, splitCopies })).toEqual([
    { group: 1, state: expect.stringMatching(/1 KiB.*4 KiB/) },
    { group: 2, state: expect.stringContaining('8') },
  ]);
});
