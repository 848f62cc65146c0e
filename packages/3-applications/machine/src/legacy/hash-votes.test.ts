import { expect, test } from 'vitest';
import { HashVotes } from './hash-votes.js';

// One letter for the hash of each voter, from node 1 on; a dot has not reported.
test.each([
  ['a', 'agreed'],
  ['aab', 'agreed'],
  ['aa.', 'agreed'],
  ['abb', 'outvoted'],
  ['abc', 'outvoted'],
  ['ab', 'outvoted'],
  ['ab.', 'disputed'],
  ['aabb.', 'disputed'],
  ['a..', 'unknown'],
  ['.bb', 'unknown'],
])('with the hashes %s, node 1 finds: %s', (hashes, verdict) => {
  const votes = new HashVotes();
  const voters = Array.from(hashes, (_, at) => at + 1);
  for (const node of voters) if (hashes[node - 1] !== '.') votes.record(7, node, hashes.charCodeAt(node - 1));
  expect(votes.verdict(7, 1, voters)).toBe(verdict);
});
