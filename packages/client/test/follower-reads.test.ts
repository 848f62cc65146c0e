import { expect, test } from 'vitest';
import { RealCluster } from './real-cluster.js';

test.each(['can no longer reach the others', 'is cut off from everyone'])(
  'a follower read tries another replica within a second if its replica %s',
  async (fault) => {
    const cluster = await RealCluster.start({ config: { numGroups: 1 } });
    const client = await cluster.connect();
    await cluster.settle(client.put('key', 'value'));
    const cutOff = cluster.all.find((node) => !node.leads(1))!;
    const read = () => client.get('key', { consistency: 'follower', timeoutMs: 800 });
    await cluster.settle(Promise.all([read(), read(), read()]));
    if (fault === 'is cut off from everyone') cluster.network.isolate(cutOff.name);
    else for (const { name } of cluster.all) if (name !== cutOff.name) cluster.network.cut(cutOff.name, name);
    for (let round = 0; round < 24; round++) {
      const pairs = await cluster.settle(Promise.all([read(), read(), read()]));
      expect(pairs.map((pair) => pair?.text())).toEqual(['value', 'value', 'value']);
      await cluster.virtual.advance(300);
    }
  },
);
