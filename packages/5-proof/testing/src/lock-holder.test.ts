import { FlotillaClient } from '@flotilla/client';
import { expect, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { LocalCluster } from './index.js';

test('lockHolder is the value of locks that have none, and not of elections', async () => {
  await using runtime = steppedRuntime();
  await using cluster = await LocalCluster.start({ nodes: 1, runtime });
  await using transport = cluster.network.transport('worker');
  await using db = await FlotillaClient.connect({
    endpoints: cluster.node('n1').status().addresses,
    transports: [transport],
    runtime,
    lockHolder: 'worker',
  });
  await db.lock('job', { shared: true });
  await db.tryLock('job', { shared: true });
  await db.lock('job', { shared: true, value: '' });
  await db.elect('job');
  expect((await db.contenders('job')).map(({ value }) => value)).toEqual(['worker', 'worker', '']);
  expect(await db.contenders('job', { election: true })).toMatchObject([{ value: '' }]);
});
