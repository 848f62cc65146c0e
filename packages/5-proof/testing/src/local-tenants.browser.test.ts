import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

test('a page cannot run a database', async () => {
  const starting = LocalCluster.start({ machine: { migrations: [], commands: {} } });
  await expect(starting).rejects.toMatchObject({ code: 'InvalidConfig' });
});
