import { utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode, type ClusterWorldOptions } from './world/cluster-world.js';

/** Five nodes, all voters of group 0. Group 1 has `a`, `b` and `c` as its voters, and `a` leads it. */
async function started(options: ClusterWorldOptions = {}) {
  const world = new ClusterWorld({ ...options, config: { numGroups: 1, rebalanceIntervalMs: 0, ...options.config } });
  const founders = await world.startCluster('a', 'b', 'c');
  for (const name of ['d', 'e']) {
    await world.node(name).start({ seeds: founders.map(({ address }) => address) });
    await world.allReady(world.node(name));
  }
  const [a, b, c, d, e] = world.running as Five;
  await world.until(() => world.running.every(({ node }) => node.mayUse(3)), 180_000);
  await world.until(() => world.leader(0)?.node.groupStatus(0).members.length === 5 && world.leader(1) !== undefined);
  await write(world, 'before');
  await world.virtual.advance(1_000);
  return { world, a, b, c, d, e };
}

type Five = [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];

async function write(world: ClusterWorld, text: string): Promise<void> {
  await world.until(() => world.leader(1) !== undefined);
  await world.settle((world.leader(1) as ClusterWorldNode).node.proposeToGroup(1, utf8Encode(text)));
}

/** Crashes nodes, and waits until the others know it. */
async function lose(world: ClusterWorld, ...nodes: ClusterWorldNode[]): Promise<void> {
  for (const node of nodes) node.crash();
  await world.virtual.advance(5_000);
}

/** Waits until these nodes are the voters of group 1, and all have applied exactly these commands. */
async function converged(world: ClusterWorld, nodes: readonly ClusterWorldNode[], texts: readonly string[]) {
  await world.until(
    () => world.settled(nodes.length) && world.leader(1)?.machines.get(1)?.texts.length === texts.length,
  );
  await world.virtual.advance(1_000);
  expect(nodes.map(({ machines }) => machines.get(1)?.texts)).toEqual(nodes.map(() => texts));
}

describe('repairing a group that lost its quorum', () => {
  test('a dry run changes nothing; the repaired group continues on its survivor, regrows, and rejects the lost nodes', async () => {
    const { world, a, b, c, d, e } = await started();
    const lostNodes = [a.node.nodeId, b.node.nodeId].toSorted((x, y) => x - y);
    await expect(world.settle(d.node.repair({ groups: [1] }))).rejects.toThrow('group 1 needs no repair: 3 of its 3');
    await lose(world, a, b);
    await expect(world.settle(d.node.members.remove(lostNodes[0] ?? 0))).rejects.toThrow('run "flotilla repair"');
    const plan = await world.settle(d.node.repair({ dryRun: true }));
    expect(plan).toMatchObject({ lostNodes, groups: [{ group: 1, node: c.node.nodeId, source: 'voter' }] });
    await expect(world.settle(d.node.repair({ lostNodes: lostNodes.slice(1) }))).rejects.toThrow('would also take');
    expect(world.leader(1)).toBeUndefined();

    expect(await world.settle(d.node.repair({ lostNodes }))).toEqual(plan);
    await write(world, 'after');
    await converged(world, [c, d, e], ['before', 'after']);
    expect(await world.settle(d.node.repair())).toEqual({ lostNodes: [], groups: [] });
    for (const node of lostNodes) await world.settle(d.node.members.remove(node));
    expect(world.leader(0)?.node.groupStatus(0).members).toHaveLength(3);

    // They start partitioned from the rest, so the two find only each other.
    world.network.partition([
      ['a', 'b'],
      ['c', 'd', 'e'],
    ]);
    for (const node of [a, b]) await node.start();
    await world.virtual.advance(5_000);
    expect([a, b].map(({ node }) => node.groupStatus(1).leader)).toEqual([undefined, undefined]);
    world.network.restore();
    await world.until(() => [a, b].every(({ node }) => node.lifecycle.phase === 'failed'));
    for (const node of [a, b]) node.crash();
    await converged(world, [c, d, e], ['before', 'after']);
  });

  test('the survivor with the newest log is chosen, and the other survivor adopts its log', async () => {
    const { world, a, b, c, d, e } = await started({ config: { replicationFactor: 4 } });
    await world.until(() => world.settled(4));
    c.crash();
    await write(world, 'missed by c');
    await lose(world, a, b);
    await c.start();
    await world.virtual.advance(5_000);
    const { groups } = await world.settle(e.node.repair());
    expect(groups).toMatchObject([{ node: d.node.nodeId }]);
    await converged(world, [c, d, e], ['before', 'missed by c']);
  });

  test('a learner can be the survivor, and a group restarts empty only on request', async () => {
    const { world, a, b, c, d, e } = await started({ config: { replicationFactor: 1 } });
    const page = world.node('page');
    await page.start({ seeds: [b.address], voter: false, learnerGroups: [1] });
    await world.until(() => page.machines.get(1)?.texts.length === 1);
    await lose(world, a);
    expect((await world.settle(e.node.repair())).groups).toMatchObject([{ node: page.node.nodeId, source: 'learner' }]);
    const voterOf = () => [b, c, d, e].find((node) => node.running !== undefined && node === world.leader(1));
    await world.until(() => voterOf()?.node.groupStatus(1).members.length === 1);
    expect(voterOf()?.machines.get(1)?.texts).toEqual(['before']);

    await lose(world, voterOf() as ClusterWorldNode, page);
    const { node } = world.running[0] as ClusterWorldNode;
    await expect(world.settle(node.repair())).rejects.toThrow('no replica of group 1 is left');
    await world.settle(node.repair({ startLostGroupsEmpty: true }));
    await write(world, 'anew');
    expect(world.leader(1)?.machines.get(1)?.texts).toEqual(['anew']);
  });

  test('the repair completes whenever the survivor or the leader of group 0 crashes and restarts', async () => {
    for (let steps = 0, isOver = false; !isOver; steps += 1 + steps) {
      const { world, a, b, c, d, e } = await started({ seed: steps });
      await lose(world, a, b);
      d.node.repair().catch(() => undefined);
      await world.until(() => c.node.routing().groups.get(1)?.voters.length === 1);
      let left = steps;
      await world.until(() => left-- <= 0);
      isOver = c.eventsNamed('repair.ended').length > 0;
      const crashed = new Set([c, world.leader(0) ?? c]);
      for (const node of crashed) node.crash('none');
      for (const node of crashed) await node.start();
      await converged(world, [c, d, e], ['before']);
    }
  });

  test('the repair is repeated from the other survivor if the chosen one is lost halfway', async () => {
    const { world, a, b, c, d, e } = await started({ config: { replicationFactor: 4 } });
    const [f, g] = [world.node('f'), world.node('g')];
    for (const node of [f, g]) await node.start({ seeds: [e.address] });
    await world.allReady(f, g);
    await world.until(() => world.settled(4));
    await lose(world, a, b);
    const first = (await world.settle(e.node.repair({ dryRun: true }))).groups[0]?.node;
    const [chosen, other] = c.node.nodeId === first ? [c, d] : [d, c];
    // The new log never reaches its disk, while it keeps voting in group 0.
    (chosen.machines.get(1) as { snapshot(): unknown }).snapshot = () => expect.unreachable('no snapshot');
    const repairing = e.node.repair().catch((error: unknown) => error);
    const votersOfGroup0 = () => e.node.routing().groups.get(0)?.voters ?? [];
    await world.until(() => votersOfGroup0().length === 4 && votersOfGroup0().includes(f.node.nodeId));
    await lose(world, chosen);
    expect(await world.settle(repairing)).toMatchObject({ code: 'QuorumLost', outcome: 'unknown' });
    expect(await world.settle(e.node.repair())).toMatchObject({
      lostNodes: [first],
      groups: [{ node: other.node.nodeId }],
    });
    await converged(world, [other, e, f, g], ['before']);
    // The rebalancer is off, so the repair itself has filled the places in group 0.
    expect(votersOfGroup0()).toEqual([other, e, f, g].map(({ node }) => node.nodeId));
  });

  test('an online repair is impossible while group 0 has no quorum', async () => {
    const { world, a, b, c, d } = await started();
    await lose(world, a, b, d);
    await expect(world.settle(c.node.repair())).rejects.toThrow('use "flotilla recover"');
  });
});
