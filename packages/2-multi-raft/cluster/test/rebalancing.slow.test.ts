import { utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const GROUPS = [1, 2, 3, 4, 5, 6, 7, 8];
const MINUTE_MS = 60_000;
/** A tenth of the usual times. */
const QUICK = { numGroups: GROUPS.length, replaceDeadAfterMs: MINUTE_MS, rebalanceIntervalMs: 3_000 };

async function threeNodes(config = {}): Promise<{ world: ClusterWorld; seeds: string[] }> {
  const world = new ClusterWorld({ config: { ...QUICK, ...config } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => nodes.every(({ node }) => node.mayUse(2)), 3 * MINUTE_MS);
  await world.until(() => world.settled(3));
  return { world, seeds: nodes.map(({ address }) => address) };
}

/** Like `world.until`, but checks only twice a second: a check after each event makes these tests six times slower. */
async function pollUntil(world: ClusterWorld, condition: () => boolean): Promise<void> {
  for (let checks = 0; !condition(); checks++) {
    expect(checks).toBeLessThan(1_200);
    await world.virtual.advance(500);
  }
}

/** The voters of a data group according to its leader; none without a leader or during a joint configuration. */
function votersOf(world: ClusterWorld, group: number): readonly number[] {
  const conf = world.leader(group)?.node.groupStatus(group).confState;
  return conf === undefined || conf.votersOutgoing.length > 0 ? [] : conf.voters;
}

/** The number of data groups in which each running node votes, ascending. */
function loads(world: ClusterWorld): number[] {
  const counts = world.running.map(
    ({ node }) => GROUPS.filter((group) => votersOf(world, group).includes(node.nodeId)).length,
  );
  return counts.toSorted((a, b) => a - b);
}

describe('a growing cluster', () => {
  test('spreads its groups evenly from three nodes to six, keeping three voters per group and all data', async () => {
    const { world, seeds } = await threeNodes();
    for (const group of GROUPS) {
      await world.settle((world.leader(group) as ClusterWorldNode).node.proposeToGroup(group, utf8Encode(`g${group}`)));
    }
    const fewest = new Map(GROUPS.map((group) => [group, 3]));
    for (const name of ['d', 'e', 'f']) await world.node(name).start({ seeds });
    await pollUntil(world, () => {
      for (const group of GROUPS) {
        const { length } = votersOf(world, group);
        if (length > 0) fewest.set(group, Math.min(length, fewest.get(group) ?? 0));
      }
      return world.settled(3) && loads(world).join() === '4,4,4,4,4,4';
    });
    expect([...fewest.values()].every((voters) => voters === 3)).toBe(true);
    await world.virtual.advance(MINUTE_MS / 2);
    expect(loads(world)).toEqual([4, 4, 4, 4, 4, 4]);
    for (const group of GROUPS) {
      const { node, machines } = world.leader(group) as ClusterWorldNode;
      await world.settle(node.readIndex(group));
      expect(machines.get(group)?.texts).toContain(`g${group}`);
    }
    const counts = [...world.leaderCounts().values()];
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
  });

  test('copies no replica needlessly when nodes join two seconds apart', async () => {
    const { world, seeds } = await threeNodes();
    for (const name of ['d', 'e', 'f']) {
      await world.node(name).start({ seeds });
      await world.allReady(world.node(name));
      await world.virtual.advance(2_000);
    }
    await pollUntil(world, () => world.settled(3) && loads(world).join() === '4,4,4,4,4,4');
    const reports = await world.settle(world.node('a').node.rebalanceLog());
    expect(reports.flatMap(({ moves }) => moves).length).toBe(12);
  });

  test('places a replica of each group in every zone', async () => {
    const world = new ClusterWorld({ config: QUICK });
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const seeds = names.slice(0, 3).map((name) => world.node(name).address);
    const zoneOf = (name: string): string => `zone=${Math.floor(names.indexOf(name) / 2)}`;
    for (const name of names) await world.node(name).start({ seeds, label: [zoneOf(name)] });
    await world.allReady(...world.running);
    const zones = new Map(world.running.map(({ name, node }) => [node.nodeId, zoneOf(name)]));
    await pollUntil(world, () =>
      GROUPS.every((group) => new Set(votersOf(world, group).map((node) => zones.get(node))).size === 3),
    );
    await pollUntil(world, () => loads(world).join() === '4,4,4,4,4,4');
  });
});

describe('a dead node', () => {
  test('has its replicas replaced after a delay, and receives replicas again when it returns', async () => {
    const { world, seeds } = await threeNodes();
    const d = world.node('d');
    await d.start({ seeds });
    await pollUntil(world, () => loads(world).join() === '6,6,6,6');
    const dead = world.running.find((node) => node !== world.leader(0)) as ClusterWorldNode;
    const { nodeId } = dead.node;
    dead.crash();
    await world.virtual.advance(0.8 * MINUTE_MS);
    expect(GROUPS.some((group) => votersOf(world, group).includes(nodeId))).toBe(true);
    await pollUntil(world, () => world.settled(3) && GROUPS.every((group) => !votersOf(world, group).includes(nodeId)));
    expect(loads(world)).toEqual([8, 8, 8]);
    await dead.start();
    await pollUntil(world, () => loads(world).join() === '6,6,6,6');
    expect(dead.node.groupStatuses().filter(({ group }) => group !== 0).length).toBe(6);
  });

  test('keeps its replicas if automatic replacement is turned off', async () => {
    const { world, seeds } = await threeNodes({ replaceDeadAfterMs: 0 });
    await world.node('d').start({ seeds });
    await pollUntil(world, () => loads(world).join() === '6,6,6,6');
    const dead = world.running.find((node) => node !== world.leader(0)) as ClusterWorldNode;
    const { nodeId } = dead.node;
    dead.crash();
    await world.virtual.advance(3 * MINUTE_MS);
    expect(GROUPS.filter((group) => votersOf(world, group).includes(nodeId)).length).toBe(6);
  });
});
