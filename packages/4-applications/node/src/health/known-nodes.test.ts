import type { NodeAnswer } from '@flotilla/client';
import { expect, test } from 'vitest';
import { nodeNames, votersWithoutAddress, withoutRemoved } from './known-nodes.js';

const peer = (id: number, name: string, state = 'active') => ({ id, name, state });
const answer = (id: number, name: string, peers: readonly object[]) =>
  ({ reachable: true, endpoint: `ws://${id}`, report: { id, name, peers } }) as unknown as NodeAnswer;
const silence = (id: number) => ({ reachable: false, endpoint: `ws://${id}`, id }) as unknown as NodeAnswer;

test('the name of an unreachable node comes from the reports of its peers', () => {
  const names = nodeNames([answer(1, 'one', [peer(2, 'two'), peer(3, '')]), silence(2), silence(3)]);
  expect([...names].toSorted()).toEqual([[1, 'one'], [2, 'two']]); // prettier-ignore
});

test('nodes that were removed are left out, whether or not they still answer', () => {
  const answers = [
    answer(1, 'one', [peer(2, 'two', 'decommissioned'), peer(3, 'three', 'decommissioned'), peer(4, 'four')]),
    silence(2),
    answer(3, 'three', [peer(1, 'one')]),
    silence(4),
    silence(0),
  ];
  expect(withoutRemoved(answers).map(({ endpoint }) => endpoint)).toEqual(['ws://1', 'ws://4', 'ws://0']);
});

test('a voter is still listed after another node took its address', () => {
  const groups = [{ group: 1, voters: [1, 5], appliedIndex: 1, term: 1, leader: 1 }];
  const peers = [
    { ...peer(5, ''), addresses: [] },
    { ...peer(6, 'a page'), addresses: [] },
    { ...peer(7, ''), addresses: ['ws://7'] },
  ];
  const asked = { reachable: true, endpoint: 'ws://1', report: { id: 1, name: '', peers, groups } };
  expect(votersWithoutAddress([asked as unknown as NodeAnswer])).toMatchObject([
    { id: 5, reachable: false, error: { message: expect.stringContaining('flotilla members replace 5') } },
  ]);
});
