import { expect, test } from 'vitest';
import type { ConsoleStatus } from './console-data.js';
import { GroupRanking } from './group-ranking.js';

function statusOf(groups: number, changes: Record<number, object> = {}): ConsoleStatus {
  const all = Array.from({ length: groups }, (_, group) => ({ group, leader: 1, commitIndex: 5, ...changes[group] }));
  return { groups: all, health: { problems: [{ kind: 'replica_behind', groups: [3] }] } } as unknown as ConsoleStatus;
}

test('of many groups, the troubled and then the busy ones come first, and the chosen one stays', () => {
  const ranking = new GroupRanking();
  const now = statusOf(1_000, { 700: { commitIndex: 500 }, 800: { stopped: 'disk' }, 900: { leader: 0 } });
  ranking.take(statusOf(1_000));
  ranking.take(now);
  const shown = ranking.shown(now, 999).map(({ group }) => group);
  expect([shown.slice(0, 5), shown.length, shown.at(-1)]).toEqual([[900, 800, 3, 700, 0], 33, 999]);
  expect(ranking.shown(statusOf(5), 1).map(({ group }) => group)).toEqual([0, 1, 2, 3, 4]);
});
