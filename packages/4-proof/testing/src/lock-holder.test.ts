import { FlotillaClient } from '@flotilla/client';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

test('lockHolder is the value of locks that have none, and not of elections', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 });
  await using transport = cluster.network.transport('worker');
  await using db = await FlotillaClient.connect({
    endpoints: cluster.node('n1').status().addresses,
    transports: [transport],
    lockHolder: 'worker',
  });
  await db.lock('job', { shared: true });
  await db.tryLock('job', { shared: true });
  await db.lock('job', { shared: true, value: '' });
  await db.elect('job');
  expect((await db.contenders('job')).map(({ value }) => value)).toEqual(['worker', 'worker', '']);
  expect(await db.contenders('job', { election: true })).toMatchObject([{ value: '' }]);
});
