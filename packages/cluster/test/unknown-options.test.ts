import { expect, test } from 'vitest';
import { ClusterWorld } from './world/cluster-world.js';

test('cluster changes reject an unsupported or misspelt dry-run option', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const [first] = await world.startCluster('a');
  const { node } = first!;
  const dryRun = { dryRun: true } as never;
  const calls = [
    () => node.split(1, dryRun),
    () => node.migrate(0, 1, dryRun),
    () => node.transfer(1, 1, dryRun),
    () => node.setReplicationFactor(1, dryRun),
    () => node.rebalance({ dry_run: true } as never),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('would do something else without it');
});
