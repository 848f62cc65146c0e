import { describe, expect, test } from 'vitest';
import { addressOf, CLUSTER, type LinkNode, LinkWorld } from '../../../test/world/link-world.js';

describe('dialling', () => {
  test('a node without an address is reached over the connection that it opened', async () => {
    const world = new LinkWorld(1, 2);
    world.know(2, { addresses: [] });
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(2_000);
    expect(one.send(2, 'found')).toBe(true);
    await world.virtual.advance(100);
    expect(two.frames).toEqual(['1:found']);
  });

  test('a node without a listener dials at once, whatever its id, and both sides use that connection', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const page = world.startPage(9);
    world.link([1, one], [9, page]);
    await world.virtual.advance(20);
    expect([one.states, page.states]).toEqual([['+9'], ['+1']]);
    expect(one.send(9, 'a') && page.send(1, 'b')).toBe(true);
    await world.virtual.advance(20);
    expect([one.frames, page.frames]).toEqual([['9:b'], ['1:a']]);
    expect(one.dials.filter((address) => address !== addressOf(2))).toEqual([]);
  });

  test('a learner without an address is never dialled, and does not cause dials to the seeds', async () => {
    const world = new LinkWorld(1);
    const one = await world.start(1);
    const page = world.startPage(8);
    const other = world.startPage(9);
    world.link([1, one], [8, page], [9, other]);
    for (const node of [one, page, other]) node.links.setSeeds(['mem://anywhere:1']);
    await world.virtual.advance(5_000);
    expect(one.states).toEqual(['+8', '+9']);
    for (const node of [one, page, other]) node.dials.length = 0;
    await world.virtual.settle(page.links.close());
    await world.virtual.advance(60_000);
    expect(one.states).toEqual(['+8', '+9', '-8']);
    expect([one.dials, other.dials]).toEqual([[], []]);
    expect(one.links.report().find(({ node }) => node === 8)).toMatchObject({ connected: false });
  });

  test('members that moved are found through the seeds', async () => {
    const world = new LinkWorld(1, 2, 3);
    world.know(2, { addresses: ['mem://elsewhere:9'] });
    world.know(3, { addresses: ['mem://n2:1'] });
    const one = await world.start(1);
    const two = await world.start(2);
    const three = await world.start(3);
    world.link([1, one]);
    two.links.setPeers([]);
    three.links.setPeers([]);
    one.links.setSeeds(['mem://n1:1', 'mem://n2:1', 'mem://n3:1']);
    two.links.setPeers([{ id: 1, addresses: [] }]);
    three.links.setPeers([{ id: 1, addresses: [] }]);
    await world.virtual.runUntil(() => one.links.isConnected(2) && one.links.isConnected(3));
  });

  test('a dial to a seed does not replace an existing link to that member', async () => {
    const world = new LinkWorld(1, 2, 3);
    const one = await world.start(1);
    const two = await world.start(2);
    await world.virtual.settle(two.links.listen('mem://n2:99'));
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    one.links.setSeeds(['mem://n2:99']);
    await world.virtual.advance(10_000);
    expect([one.states, two.states]).toEqual([['+2'], ['+1']]);
    const three = await world.start(3);
    world.link([3, three]);
    await world.virtual.runUntil(() => one.links.isConnected(3));
  });
});

describe('a node with several addresses', () => {
  /** Node 2 has a second address, and does not answer at its first. */
  async function start(): Promise<{ world: LinkWorld; one: LinkNode; two: LinkNode }> {
    const world = new LinkWorld(1, 2);
    world.know(2, { addresses: ['mem://nowhere:1', 'other://n2:9', addressOf(2)] });
    const one = await world.start(1);
    const two = await world.start(2);
    return { world, one, two };
  }

  test('is dialled at each supported address, and is unreachable only if all fail', async () => {
    const { world, one, two } = await start();
    const gone: number[] = [];
    one.unreachable = (node) => gone.push(node);
    one.links.setPeers([{ id: 2, addresses: ['mem://nowhere:1', 'other://n2:9', addressOf(2)] }]);
    await world.virtual.advance(1_000);
    expect(one.states).toEqual(['+2']);
    expect(one.links.report()[0]?.address).toBe(addressOf(2));
    expect(gone).toEqual([]);
    await world.virtual.settle(two.links.close());
    await world.virtual.advance(1_000);
    expect(one.states).toEqual(['+2', '-2']);
    expect(new Set(gone)).toEqual(new Set([2]));
  });

  test('is linked again over wss: within a second if its QUIC address has stopped answering', async () => {
    const world = new LinkWorld(1, 2, 3);
    const one = await world.start(1);
    await world.start(2);
    (await world.start(3)).runtime.pause();
    // Node 2 cannot dial back.
    world.routes.set(addressOf(1), 'mem://nowhere:1');
    world.routes.set('quic://n2:1', addressOf(2)).set('wss://n2:1', addressOf(2));
    one.links.setPeers([{ id: 2, addresses: ['quic://n2:1', 'wss://n2:1'] }]);
    await world.virtual.advance(1_000);
    world.routes.set('quic://n2:1', addressOf(3));
    world.network.breakConnections('n1', 'n2', { inFlight: 'dropped' });
    await world.virtual.advance(1_000);
    expect(one.dials).toEqual(['quic://n2:1', 'quic://n2:1', 'wss://n2:1']);
    await world.virtual.advance(10_000);
    expect(one.states).toEqual(['+2', '-2', '+2']);
  });

  test('is not dialled at its next address after it answered NotReady', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    two.clusterId = undefined;
    one.links.setPeers([{ id: 2, addresses: [addressOf(2), 'mem://second:1'] }]);
    await world.virtual.advance(1_000);
    expect(one.dials.length).toBeGreaterThan(1);
    two.clusterId = CLUSTER;
    await world.virtual.advance(1_000);
    expect(one.states).toEqual(['+2']);
    expect(new Set(one.dials)).toEqual(new Set([addressOf(2)]));
  });

  test('an address without a transport is unreachable, also for a join', async () => {
    const { world, one } = await start();
    const dialled = one.links
      .dialForJoin('other://n2:9', new AbortController().signal)
      .catch((error: unknown) => error);
    expect(await world.virtual.settle(dialled)).toMatchObject({ code: 'Unreachable', outcome: 'definite' });
  });
});
