import { sleep } from '@flotilla/fleet';
import type { Prng } from '@flotilla/runtime/virtual';
import type { Traffic } from '@flotilla/fleet';
import type { Network } from '../network/network.js';
import { drawOneWay, drawPartition } from '../network/shapes.js';
import { type NemesisContext, drawLeader, type Nemesis } from './nemesis.js';

/** Cuts links in both directions. */
export const partition: Nemesis = (context, random) => cut(context, drawPartition, random);

/** Cuts links in one direction. */
export const oneWay: Nemesis = (context, random) => cut(context, drawOneWay, random);

/** Adds latency and limits the bandwidth of some or all links. */
export const slow: Nemesis = async (context, random) => {
  const isWide = random.chance(0.5);
  const latencyMs = random.integer(10, context.electionTimeoutMs);
  const bytesPerSecond = random.pick([20_000, 200_000, 2_000_000]);
  return await disturb(context, random, isWide, { kind: 'slow', latencyMs, bytesPerSecond });
};

/** Stalls some or all connections, as TCP does when packets are lost, and sometimes resets them. */
export const lossy: Nemesis = async (context, random) => {
  const isWide = random.chance(0.5);
  const stallMs = random.integer(50, context.electionTimeoutMs);
  const traffic: Traffic = { kind: 'lossy', stalls: 0.03, stallMs, resets: random.pick([0.001, 0.01, 0.03]) };
  return await disturb(context, random, isWide, traffic);
};

function placesUp({ fleet }: NemesisContext): number[] {
  return fleet.up.map((server) => server.place);
}

async function cut(context: NemesisContext, draw: typeof drawPartition, random: Prng): Promise<string | undefined> {
  const places = placesUp(context);
  if (places.length < 2) return undefined;
  const someLeader = await drawLeader(context.fleet, random);
  const leader = places.find((place) => place === someLeader);
  const shape = draw(places, leader, random);
  const kind = random.pick(['held', 'swallowed'] as const);
  const done = await during(context, random, () => context.fleet.network.set(shape.cut, { kind }));
  return done ? shape.name : undefined;
}

async function disturb(
  context: NemesisContext,
  random: Prng,
  isWide: boolean,
  traffic: Traffic,
): Promise<string | undefined> {
  const { network } = context.fleet;
  const places = placesUp(context);
  const [victim] = random.shuffled(places);
  const edges = network.edges(places).filter((edge) => isWide || (victim !== undefined && edge.includes(victim)));
  const done = await during(context, random, () => network.set(edges, traffic));
  return done ? (isWide ? 'all' : 'one') : undefined;
}

/** Lets the fault last for up to a few election timeouts and heals it. Returns whether it affected any traffic. */
async function during(context: NemesisContext, random: Prng, begin: () => void): Promise<boolean> {
  const { fleet, electionTimeoutMs, signal } = context;
  const before = sum(fleet.network);
  begin();
  await sleep(electionTimeoutMs * random.pick([1, 3, 6, 10]) * (0.5 + random.float()), signal);
  fleet.network.heal();
  return sum(fleet.network) > before;
}

function sum({ tally }: Network): number {
  return Object.values(tally).reduce((total: number, one: number) => total + one, 0);
}
