import { expect, test, vi } from 'vitest';
import { simulate } from '../simulate.js';
import { searchSubject } from './search-subject.js';

test('searches, counts and followed searches fit the model, through crashes, splits and deploys', async () => {
  vi.spyOn(console, 'error').mockReturnValue();
  const counts = { answered: 0, refused: 0, followed: 0 };
  const result = await simulate({
    seeds: { from: 1, to: 2 },
    subject: searchSubject(counts),
    mode: 'safety',
    nodes: 3,
    faults: ['split', 'crash-in-split', 'kill', 'kill-all', 'restart'],
    faultsMs: 30_000,
    config: { numGroups: 1 },
    workload: { clients: 2, pauseMs: 100 },
    minimiseRuns: 0,
  });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(
    Object.entries({ ...counts, splits: result.counts.get('split') ?? 0 }).filter(([, count]) => count === 0),
  ).toEqual([]);
});
