import { expect, test } from 'vitest';
import { ClusterWorld } from './world/cluster-world.js';

const GROUPS = [1, 2, 3, 4];
const NAMES = ['a', 'b', 'c'];

/** The hosts a, b and c. The last two are in the zone `east`. */
async function preferring(...leaderPreference: string[]) {
  const world = new ClusterWorld({ config: { numGroups: GROUPS.length, leaderPreference } });
  const nodes = NAMES.map((name) => world.node(name));
  const seeds = nodes.map(({ address }) => address);
  for (const name of NAMES) {
    await world.node(name).start({ seeds, label: [`host=${name}`, `zone=${name === 'a' ? 'west' : 'east'}`] });
  }
  await world.allReady(...nodes);
  await world.until(() => world.settled(3));
  const counts = (): number[] => nodes.map((node) => GROUPS.filter((group) => node.leads(group)).length);
  const untilLed = (...wanted: number[]): Promise<void> => world.until(() => counts().join() === wanted.join());
  return { world, counts, untilLed };
}

test('leaders spread over the preferred nodes, and stay there', async () => {
  const { world, untilLed } = await preferring('zone=east');
  await untilLed(0, 2, 2);
  await world.virtual.advance(1_000);
  const changes = (): number => world.node('a').eventsNamed('leader.changed').length;
  const before = changes();
  await world.virtual.advance(40_000);
  expect(changes()).toBe(before);
});

test('leaders spread over all nodes if none has a preferred label', async () => {
  const { world, counts } = await preferring('zone=north');
  await world.virtual.advance(10_000);
  expect(counts().toSorted((a, b) => a - b)).toEqual([1, 1, 2]);
});

test('leaders fail over at once, go to the next preference, and return later after each crash', async () => {
  const { world, counts, untilLed } = await preferring('host=c', 'host=b');
  for (const probationMs of [5_000, 10_000, 20_000]) {
    await untilLed(0, 0, 4);
    await world.virtual.advance(1_000);
    world.node('c').crash();
    await world.virtual.advance(1_000);
    expect(counts().reduce((sum, count) => sum + count)).toBe(4);
    await untilLed(0, 4, 0);
    await world.virtual.advance(2_000);
    await world.node('c').start();
    await world.virtual.advance(probationMs - 1_000);
    expect(counts()).toEqual([0, 4, 0]);
  }
});

test('leaders follow the labels of a node that is restarted with others', async () => {
  const { world, counts, untilLed } = await preferring('host=new', 'host=c');
  await untilLed(0, 0, 4);
  const node = world.node('b');
  node.crash();
  await node.start({ ...node.config, label: ['host=new'] });
  await world.virtual.advance(10_000);
  expect(counts()).toEqual([0, 4, 0]);
});

test.each([
  ['host=a', [4, 0, 0]],
  ['host=b', [0, 4, 0]],
])('a node that stops hands over to the next preference, %s', async (next, wanted) => {
  const { world, counts, untilLed } = await preferring('host=c', next);
  await untilLed(0, 0, 4);
  await world.settle(world.node('c').node.handOver());
  expect(counts()).toEqual(wanted);
});
