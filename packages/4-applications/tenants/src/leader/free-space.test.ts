import { expect, test } from 'vitest';
import { FreeSpace } from './free-space.js';

test.for([
  { kind: 'with other members', statuses: [{ group: 1, members: [1, 2, 3] }], expected: 1 },
  { kind: 'with no other member', statuses: [{ group: 1, members: [1] }], expected: undefined },
  { kind: 'that is still being opened', statuses: [], expected: undefined },
])('on a nearly full disk, the report of a group $kind names group $expected', async ({ statuses, expected }) => {
  const space = new FreeSpace({
    node: {
      internals: () => ({ requests: { handle() {} } }),
      groupStatuses: () => statuses,
    },
    runtime: { now: () => 0 },
    disk: { freeBytes: async () => 1_000 },
    replicas: { all: () => [{ group: 1, directory: { pages: 100 }, large: { all: [] } }] },
  } as never);
  await space.keepCurrent();
  expect(space.tightGroup?.group).toBe(expected);
});
