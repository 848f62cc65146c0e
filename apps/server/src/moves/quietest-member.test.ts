import { expect, test } from 'vitest';
import { quietestMember, type Work } from './quietest-member.js';

type Group = Work['groups'][number];

/** Each member leads the group with its id, and the vShard is in group 1. */
function work(changes: Record<number, Partial<Group>>, tenants: Work['tenants'] = []): Work {
  const idle = { voters: [1, 2, 3], vshardCount: 9, writesPerSecond: 0, readsPerSecond: 0 };
  const ids = new Set([1, 2, 3, ...Object.keys(changes).map(Number)]);
  const groups = Array.from(ids, (group) => ({ ...idle, group, leader: group, ...changes[group] }));
  return { members: [1, 2, 3], groups, tenants };
}

const HOT = { writesPerSecond: 5_000 };
const ALONE = { ...HOT, vshardCount: 1 };

test.each<[string, Work, number]>([
  ['with the fewest requests', work({ 1: HOT, 2: { readsPerSecond: 900 }, 3: { writesPerSecond: 500 } }), 3],
  [
    'whose calls run for the least time',
    work({ 1: HOT, 3: { writesPerSecond: 500 } }, [{ group: 2, runMsPerSecond: 800 }]),
    3,
  ],
  [
    'that leads the fewest groups, if loads hardly differ',
    work({ 1: HOT, 3: { writesPerSecond: 9 }, 4: { leader: 2 } }),
    3,
  ],
  ['that needs no copy, if all else is equal', work({ 1: { ...HOT, voters: [1, 3] } }), 3],
  ['that has it alone already, despite its own load', work({ 1: ALONE, 4: { leader: 1, writesPerSecond: 150 } }), 1],
  ['with far less load, also if it is alone already', work({ 1: ALONE, 4: { leader: 1, ...HOT } }), 2],
])('a vShard goes to the member %s', (_, measured, member) => {
  expect(quietestMember(measured, 1)).toBe(member);
});

test('a vShard has nowhere to go if no member may lead', () => {
  expect(() => quietestMember({ ...work({}), members: [] }, 1)).toThrow(expect.objectContaining({ code: 'NotReady' }));
});
