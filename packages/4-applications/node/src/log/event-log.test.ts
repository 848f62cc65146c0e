import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { EventLog } from './event-log.js';
import { loggerOf } from './logger.js';

test('a flood of events of groups is summed up, and hides neither other events nor later ones', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const lines: object[] = [];
  const log = new EventLog(
    loggerOf('info', (level, event, fields) => lines.push({ level, event, ...fields })),
    world.createRuntime(),
  );
  for (let group = 1; group <= 1_000; group++) log.log({ name: 'group.added', group });
  log.log({ name: 'group.stopped', group: 7, error: 'disk' });
  await world.advance(20_000);
  log.log({ name: 'group.added', group: 1_001 });
  expect(lines.slice(48)).toMatchObject([
    { level: 'warn', event: 'group.stopped', group: 7 },
    { level: 'info', event: 'event.repeated', of: 'group.added', times: 952, groups: 952 },
    { event: 'group.added', group: 1_001 },
  ]);
  for (let times = 0; times < 50; times++) log.log({ name: 'group.stopped', group: 7, error: 'disk' });
  log[Symbol.dispose]();
  expect(lines.at(-1)).toEqual({
    level: 'warn',
    event: 'event.repeated',
    of: 'group.stopped',
    times: 2,
    groups: 1,
    first: [7],
  });
});
