import { expect, test } from 'vitest';
import { withMemberList } from './member-list.js';

const code = { migrations: [], commands: {} };
const [a, b, c] = ['ws://a:1', 'ws://b:1', 'ws://c:1'];

test('seeds get the same ids in whichever order a member lists them', () => {
  const members = new Map([
    [1, a],
    [2, b],
    [3, c],
  ]);
  expect(withMemberList({ ...code, listen: c, seeds: [c, a, b] })).toEqual({ ...code, id: 3, members });
  expect(withMemberList({ ...code, listen: a, seeds: [b, c, a, a] })).toEqual({ ...code, id: 1, members });
  expect(withMemberList({ ...code, listen: b })).toMatchObject({ id: 1, members: new Map([[1, b]]) });
});

test('a member must be among its seeds, and cannot have an id beside them', () => {
  const refusal = (key: string) =>
    expect.objectContaining({ code: 'InvalidConfig', details: expect.objectContaining({ key }) });
  expect(() => withMemberList({ ...code, listen: a, seeds: b })).toThrow(refusal('seeds'));
  expect(() => withMemberList({ ...code, listen: a, id: 1 })).toThrow(refusal('id'));
});
