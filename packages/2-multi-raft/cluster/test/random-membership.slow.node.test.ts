// Two rules that the simulator does not check: it counts voters only once a cluster has settled, and its operator
// restarts any node that the cluster has dropped, whether or not its removal was requested.
import { Prng } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { ClusterWorld } from './world/cluster-world.js';

const NAMES = ['a', 'b', 'c', 'd', 'e'];
const SEEDS = NAMES.slice(0, 3).map((name) => `mem://${name}:1`);

test.each([1, 2, 3, 4])(
  'under random faults, no data group exceeds three voters, and only removed nodes fail (seed %i)',
  async (seed) => {
    const world = new ClusterWorld({ seed, config: { numGroups: 3, seeds: SEEDS } });
    const prng = new Prng(`schedule/${seed}`);
    const removed = new Set<number>();

    const crash = (): void => {
      if (world.running.length > 2) prng.pick(world.running).crash(prng.chance(0.5) ? 'process' : 'none');
    };
    const start = async (): Promise<void> => {
      const down = NAMES.map((name) => world.node(name)).filter(({ isUp }) => !isUp);
      if (down.length > 0) await prng.pick(down).start();
    };
    const partition = (): void => {
      const names = prng.shuffled(world.running.map(({ name }) => name));
      const cut = prng.integer(0, names.length + 1);
      world.network.partition([names.slice(0, cut), names.slice(cut)]);
    };
    const heal = (): void => world.network.restore();
    const remove = (): void => {
      const ready = world.running.map(({ node }) => node).filter(({ lifecycle }) => lifecycle.phase === 'ready');
      if (ready.length < 4) return;
      const { nodeId } = prng.pick(ready);
      removed.add(nodeId);
      prng
        .pick(ready)
        .members.remove(nodeId)
        .catch(() => undefined);
    };

    const check = async (): Promise<void> => {
      for (const machine of world.running) {
        const { node } = machine;
        for (const { group, members, confState } of node.groupStatuses()) {
          if (group !== 0 && confState.votersOutgoing.length === 0) expect(members.length).toBeLessThanOrEqual(3);
        }
        if (node.lifecycle.phase !== 'failed') continue;
        await expect(node.whenReady()).rejects.toMatchObject({
          code: 'UnknownIncarnation',
          details: { node: node.nodeId },
        });
        expect(removed).toContain(node.nodeId);
        // The removed node rejoins with an empty disk.
        await machine.stop();
        machine.wipe();
        await machine.start({ existingCluster: true });
      }
    };

    for (const name of NAMES.slice(0, 3)) await world.node(name).start();
    for (let step = 0; step < 40; step++) {
      await prng.pick([crash, start, start, partition, heal, heal, remove])();
      await world.virtual.advance(prng.integer(0, 800));
      await check();
    }
    heal();
    for (const machine of world.all) if (!machine.isUp) await machine.start();
    for (let round = 0; round < 10 || (round < 60 && !world.settled(3)); round++) {
      await world.virtual.advance(2_000);
      await check();
    }
    expect(world.settled(3)).toBe(true);
  },
);
