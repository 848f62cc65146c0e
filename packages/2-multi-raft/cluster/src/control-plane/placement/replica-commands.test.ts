import { expect, test } from 'vitest';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { transferTo } from './replica-commands.js';

test('a transfer that a third node wins is not reported as done', async () => {
  const groups = {
    set: new Map(),
    transferLeadership: async () => undefined,
    status: () => ({ leader: 3 }),
  } as unknown as HostedGroups;
  await expect(transferTo(groups, { group: 1, to: 3 }, {})).resolves.toBeUndefined();
  await expect(transferTo(groups, { group: 1, to: 2 }, {})).rejects.toMatchObject({
    code: 'NotLeader',
    outcome: 'unknown',
    details: { leader: 3 },
  });
});

test.each([{ hasLongWork: true }, { unfitLeaders: [2] }])(
  'a leader with %j refuses only a transfer that is optional',
  async (wishes) => {
    const set = new Map([[1, { machine: { runningAhead: wishes }, unfit: wishes }]]);
    const groups = {
      set,
      transferLeadership: async () => undefined,
      status: () => ({ leader: 2 }),
    } as unknown as HostedGroups;
    await expect(transferTo(groups, { group: 1, to: 2, isOptional: true }, {})).rejects.toMatchObject({
      code: 'NotReady',
    });
    await expect(transferTo(groups, { group: 1, to: 2 }, {})).resolves.toBeUndefined();
  },
);

test('no transfer goes to a node that is barred from the group', async () => {
  const set = new Map([[1, { machine: {}, unfit: { barredLeaders: [2] } }]]);
  await expect(transferTo({ set } as never, { group: 1, to: 2 }, {})).rejects.toMatchObject({ code: 'NotReady' });
});
