import { expect, test } from 'vitest';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { transferTo } from './replica-commands.js';

test('a transfer that a third node wins is not reported as done', async () => {
  const groups = {
    transferLeadership: async () => undefined,
    status: () => ({ leader: 3 }),
  } as unknown as HostedGroups;
  await expect(transferTo(groups, 1, 3, {})).resolves.toBeUndefined();
  await expect(transferTo(groups, 1, 2, {})).rejects.toMatchObject({
    code: 'NotLeader',
    outcome: 'unknown',
    details: { leader: 3 },
  });
});
