import type { FlotillaClient, MemberReport } from '@flotilla/client';
import { sleep, until, type UntilOptions } from '@flotilla/fleet';
import { vshardOfKey } from '@flotilla/routing';
import type { Load } from '../load/load.js';
import type { Testbed } from '../processes/testbed.js';
import { PutProbe } from './latency.js';

/** Keys with this tag are in the hot vShard. */
export const HOT_TAG = '{hot}';
/** Time limit for anything that the story waits for, in ms. Generous, for a busy computer. */
export const TIMEOUT_MS = 180_000;
/** Options for `until`: requests may fail while the cluster changes. */
export const RETRYING: UntilOptions = { timeoutMs: TIMEOUT_MS, retryErrors: true };

/** The quiet cluster is not asked for its members at all, so these questions must add little load. */
const POLL_PAUSE_MS = 100;

/** What an act works with. */
export interface Scene {
  readonly fleet: Testbed;
  readonly client: FlotillaClient;
  readonly load: Load;
}

/** The story, in order. An act resolves to a description of its result, or throws. */
export const ACTS: ReadonlyMap<string, (scene: Scene) => Promise<string>> = new Map([
  ['three servers join', grow],
  ['a server dies for good', kill],
  ['the hot vShard moves', migrate],
  ['a server is drained', drain],
]);

async function grow(scene: Scene): Promise<string> {
  const { fleet } = scene;
  const seeds = fleet.endpoints;
  // One after the other: loading the program takes a whole core, and the other servers share this computer.
  for (const server of fleet.list.filter(({ isRunning }) => !isRunning)) {
    server.start({ seeds });
    await until(`starting ${server.name}`, () => server.status(), RETRYING);
  }
  return await untilEven(scene);
}

async function kill(scene: Scene): Promise<string> {
  const victim = scene.fleet.at(2);
  await victim.kill();
  return `${victim.name} was replaced without a command; ${await untilEven(scene)}`;
}

async function migrate(scene: Scene): Promise<string> {
  const { fleet, client, load } = scene;
  const vshard = vshardOfKey(new TextEncoder().encode(HOT_TAG));
  const { group: parent } = await client.put(HOT_TAG, 'before');
  const home = runningMembers(fleet, await client.admin.members.list()).find(
    ({ voterOf }) => !voterOf.includes(parent),
  );
  if (home === undefined) throw new Error(`all servers vote in group ${parent}`);
  const moving = client.admin.migrate(vshard, home.id, { timeoutMs: TIMEOUT_MS });
  const [{ voters }, waitMs] = await Promise.all([moving, longestHotPut(client, moving)]);
  const { group } = await client.put(HOT_TAG, 'after');
  if (group === parent || !voters.includes(home.id)) {
    throw new Error(`vShard ${vshard} did not move to node ${home.id}: it is in group ${group} on ${voters.join(' ')}`);
  }
  fleet.groups++;
  const even = await untilEven(scene);
  for (const key of load.keys.all) if (key.includes(HOT_TAG)) load.history.groups.set(key, group);
  const move = `vShard ${vshard} left group ${parent} for the new group ${group} on ${home.name}`;
  return `${move}; its slowest put took ${waitMs.toFixed(0)} ms; ${even}`;
}

/** The latency of the slowest put to the hot vShard until the work ends, in ms. */
async function longestHotPut(client: FlotillaClient, work: Promise<unknown>): Promise<number> {
  const probe = new PutProbe(HOT_TAG);
  const latenciesMs = probe.lap();
  const ended = new AbortController();
  await Promise.all([probe.run(client, ended.signal), work.finally(() => ended.abort())]);
  if (probe.failures.length > 0) throw new Error(probe.failures.join('; '));
  return Math.max(...latenciesMs);
}

async function drain(scene: Scene): Promise<string> {
  const leaving = scene.fleet.at(1);
  const { id } = await leaving.status(TIMEOUT_MS);
  leaving.allowExit();
  await scene.client.admin.members.remove(id, { timeoutMs: TIMEOUT_MS });
  await leaving.shutDown();
  return `${leaving.name} is out; ${await untilEven(scene)}`;
}

/** Waits until the running servers hold all data, in equal shares. Fails if a group is seen short of voters. */
async function untilEven({ fleet, client }: Scene): Promise<string> {
  fleet.members = fleet.up.length;
  const groups = Array.from({ length: fleet.groups }, (_, at) => at + 1);
  let shortage: string | undefined;
  const check = async (): Promise<string> => {
    await sleep(POLL_PAUSE_MS);
    const members = await client.admin.members.list();
    const up = runningMembers(fleet, members);
    for (const group of groups) {
      const count = votersOf(members, group);
      // The server that answers may not know a new group yet.
      if (count > 0 && count < fleet.replicas) shortage = `group ${group} had only ${count} voters`;
    }
    const counts = up.map(({ voterOf }) => voterOf.filter((group) => group !== 0).length);
    const state = `replicas per server: ${counts.join(' ')}`;
    const isWhole = groups.every((group) => [up, members].every((some) => votersOf(some, group) === fleet.replicas));
    const isEven = up.length === fleet.members && Math.max(...counts) - Math.min(...counts) <= 1;
    if (shortage === undefined && isWhole && isEven && votersOf(up, 0) === votersOf(members, 0)) return state;
    throw new Error(shortage ?? state);
  };
  return await until('spreading the groups', check, { ...RETRYING, isHopeless: () => shortage !== undefined });
}

function runningMembers(fleet: Testbed, members: readonly MemberReport[]): MemberReport[] {
  return members.filter(({ name }) => fleet.up.some((server) => server.name === name));
}

function votersOf(members: readonly MemberReport[], group: number): number {
  return members.filter(({ voterOf }) => voterOf.includes(group)).length;
}
