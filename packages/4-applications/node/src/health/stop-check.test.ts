import { expect, test } from 'vitest';
import { answersOf, inGroup1, type Scene, THREE } from '../../test/health-scene.js';
import { endangeredGroups } from './stop-check.js';

const FIVE = [1, 2, 3, 4, 5];
const groups = [FIVE, THREE];
const stopped = inGroup1({ stopped: 'a bug' });
const electing = inGroup1({ leader: 0, role: 'follower' });
const moving = () => ({ moves: [{ group: 1, from: [3], to: [4], phase: 'copying' as const }] });

test.each<[string, Scene, stopping: number[], endangered: number[]]>([
  ['one of three', {}, [1], []],
  ['two of three', {}, [1, 2], [1]],
  ['two that share only a group of five', {}, [1, 4], []],
  ['three of five', {}, [3, 4, 5], [0]],
  ['one while another is down', { down: [3] }, [2], [1]],
  ['the one that is down', { down: [3] }, [3], []],
  ['one while another catches up', { changes: { 3: inGroup1({ catchingUp: true }) } }, [2], [1]],
  ['the one that catches up', { changes: { 3: inGroup1({ catchingUp: true }) } }, [3], []],
  ['one while the replica of another has stopped', { changes: { 3: stopped } }, [2], [1]],
  ['one of a group that has stopped everywhere', { changes: { 1: stopped, 2: stopped, 3: stopped } }, [2], []],
  ['one during an election', { changes: { 1: electing, 2: electing, 3: electing } }, [2], [1]],
  ['a voter and the learner that is about to vote', { changes: { 1: moving } }, [2, 4], [1]],
  ['a voter and the learner that takes its place', { changes: { 1: moving } }, [3, 4], []],
  ['the only voter', { groups: [THREE, [2]] }, [2], [1]],
])('servers may stop only if every group keeps a majority: %s', (_, scene, stopping, endangered) => {
  const found = endangeredGroups(answersOf({ groups, ...scene }), new Set(stopping));
  expect(found.map(({ group }) => group)).toEqual(endangered);
});

test('a server that does not answer is not counted on, although its peers still hear it', () => {
  expect(endangeredGroups(answersOf().slice(0, 2), new Set([2]))).toMatchObject([{ left: [1] }, { left: [1] }]);
});
