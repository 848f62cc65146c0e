import { expect, test } from 'vitest';
import { connect, type FlotillaClient } from '../../src/index.js';
import { growthOf, measuredMembers, type Shop, type Usage } from './measured-members.js';

/** Resident memory still rises during about the first 20 rounds. */
const ROUNDS = 60;
/** Each visit is a connection of its own. 60 rounds of 25 visits with 1,000 calls are 1.5 million calls. */
const VISITS = { perRound: 25, atOnce: 5, calls: 1_000, callsAtOnce: 64 };
/** Most calls go to a few tenants. One in 40 goes to the many, which are more than a member keeps open. */
const TENANTS = { few: 8, many: 600 };
const PATIENT = { timeoutMs: 120_000 };
/** What a member may gain from the second quarter of the run to the last, with 375,000 calls between them. */
const GROWTH_MAX: Usage = { heap: 1_500_000, resident: 12_000_000, threads: 1, descriptors: 4 };

interface Counter {
  initial(): { count: number };
  commands: { add(state: { count: number }): number };
  queries: { count(state: { count: number }): number };
}

function callsOf(client: FlotillaClient): ((n: number) => Promise<unknown>)[] {
  const shop = (n: number) =>
    client.machine<Shop>('shop').of(`shop${n % 40 === 0 ? (n / 40) % TENANTS.many : n % TENANTS.few}`, PATIENT);
  const counter = (n: number) => client.machine<Counter>('counter').of(`counter${n % 100}`, PATIENT);
  return [
    (n) => client.put(`key${n % 1_000}`, `${n}`, PATIENT),
    (n) => client.get(`key${n % 1_000}`, PATIENT),
    (n) => client.delete(`key${n % 1_000}`, PATIENT),
    (n) => counter(n).add(),
    (n) => counter(n).count(),
    (n) => shop(n).sell(n),
    (n) => shop(n).items(),
    (n) => shop(n).read(3),
    (n) => shop(n).items(),
    (n) => shop(n).sellSoon(n),
    (n) => expect(shop(n).fail(n)).rejects.toThrow('UNIQUE'),
  ];
}

/** Connects, follows a tenant, a machine and some keys, and makes calls. Every other visit just hangs up. */
async function visit(seeds: readonly string[], number: number): Promise<void> {
  await using client = await connect(seeds, { connectTimeoutMs: PATIENT.timeoutMs });
  const followed: AsyncIterable<unknown>[] = [
    client.machine<Shop>('shop').follow(`shop${number % TENANTS.few}`, { query: 'items' }),
    client.machine<Counter>('counter').follow(`counter${number % 100}`),
    client.follow({ prefix: `key${number % 100}` }),
  ];
  const followers = followed.map((each) => each[Symbol.asyncIterator]());
  await Promise.all(followers.map((follower) => follower.next()));
  const calls = callsOf(client);
  await inParallel(VISITS.calls, VISITS.callsAtOnce, (at) => {
    const n = number * VISITS.calls + at;
    return calls[n % calls.length]!(n);
  });
  if (number % 2 === 0) for (const follower of followers) await follower.return?.();
}

async function inParallel(count: number, atOnce: number, work: (at: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, lane));
}

test.skipIf(process.platform !== 'linux').for(['node', 'deno'] as const)(
  'on %s, heap, resident memory, threads and descriptors level off during 1.5 million calls',
  { timeout: 3_600_000 },
  async (runtime) => {
    const { seeds, measure } = await measuredMembers(runtime, [true, false]);
    const rounds: Usage[][] = [];
    for (let round = 0; round < ROUNDS; round++) {
      await inParallel(VISITS.perRound, VISITS.atOnce, (at) => visit(seeds, round * VISITS.perRound + at));
      rounds.push(await measure());
      console.log(`${runtime}, round ${round}: ${JSON.stringify(rounds[round])}`);
    }
    for (const member of seeds.keys()) {
      const samples = rounds.map((round) => round[member]!);
      const [early, late] = [samples.slice(ROUNDS / 4, ROUNDS / 2), samples.slice(-ROUNDS / 4)];
      for (const name of Object.keys(GROWTH_MAX) as (keyof Usage)[])
        expect.soft(growthOf(early, late, name), `${name} of member ${member}`).toBeLessThanOrEqual(GROWTH_MAX[name]);
    }
  },
);
