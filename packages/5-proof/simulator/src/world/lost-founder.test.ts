import { delay } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { FaultyCluster } from '../../test/faulty-cluster.js';

const SEEDS = Array.from({ length: globalThis.process?.env['FLOTILLA_FULL'] === '1' ? 200 : 12 }, (_, at) => at + 1);

test.for(SEEDS)('a founder may lose its process and its disk right after the first answer (seed %i)', async (seed) => {
  const faulty = new FaultyCluster(seed % 4 === 0 ? 5 : 3, { numGroups: 4 }, `founder ${seed}`);
  const { world, cluster } = faulty;
  const { names, prng } = cluster;
  for (const from of names) for (const to of names) cluster.network.setLatency(prng.integer(1, 80), from, to);
  await world.settle(cluster.start(names.map(() => ({ atMs: prng.integer(0, 2_000) }))));

  const founder = faulty.node('n1');
  const writeAndDie = async () => {
    while (!(await founder.node.proposeToGroup(1, Uint8Array.of(1)).catch(() => false)))
      await delay(cluster.director, 1);
    const { clusterId } = founder.node;
    founder.wipe();
    return clusterId;
  };
  const clusterId = await world.settle(writeAndDie(), { deadlineMs: 60_000 });

  await faulty.until(() => cluster.groups.every((group) => cluster.leader(group) !== undefined), 20_000);
  const { node: successor } = cluster.leader(1)!;
  const { lastIndex } = successor.groupStatus(1);
  await faulty.until(() => successor.groupStatus(1).appliedIndex >= lastIndex);
  const counts = [];
  for await (const state of successor.stateMachine(1).snapshot().read())
    counts.push(new DataView(state.buffer).getUint32(0));
  expect(counts, 'the number of applied commands').toEqual([1]);
  faulty.write();
  await faulty.serves();

  await world.settle(founder.start());
  await faulty.until(() => founder.running?.lifecycle.phase === 'ready');
  expect(founder.node.clusterId).toBe(clusterId);
  expect(faulty.crashes).toEqual([]);
});
