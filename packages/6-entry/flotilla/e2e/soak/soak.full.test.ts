import { expect, test } from 'vitest';
import { connect, type FlotillaClient } from '../../src/index.js';
import { cannotMeasure, growthOf, measuredMembers, type Shop, type Usage } from './measured-members.js';

const ROUNDS = 8;
/** Each visit is a connection of its own. 8 rounds of 5 visits with 1,000 calls are 40,000 calls. */
const VISITS = { perRound: 5, calls: 1_000, callsAtOnce: 64 };
/**
 * Most calls go to a few tenants. One in 40 goes to the many, which use the shared connection. The large ones need
 * connections of their own, and are more than a member keeps open.
 */
const TENANTS = { few: 8, many: 100, large: 70 };
const PATIENT = { timeoutMs: 120_000 };
/** What a member may gain from the second quarter of the run to the last, with two rounds or more between them. */
const GROWTH_MAX: Usage = { heap: 500_000, handles: 8_000, native: 4_000_000, threads: 1, descriptors: 4 };
/** The three threads that sync the files of a checkpoint start on demand, and end when they are idle. */
const SYNC_THREADS: Usage = { heap: 0, handles: 0, native: 8_000_000, threads: 3, descriptors: 20 };
/** A member with 1 GiB keeps this many bytes of schemas and statements. These small tenants add little to that. */
const OPEN_TENANTS_BYTES = { node: 96 * 2 ** 20, deno: 192 * 2 ** 20 };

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
    (n) => expect(shop(n).fail()).rejects.toThrow('UNIQUE'),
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

test.skipIf(cannotMeasure).for(['node', 'deno'] as const)(
  'on %s, live memory, threads and descriptors level off, and open tenants stay within their memory',
  { timeout: 1_200_000 },
  async (runtime) => {
    const { seeds, measure } = await measuredMembers(runtime, [true, false]);
    await using client = await connect(seeds, { connectTimeoutMs: PATIENT.timeoutMs });
    const large = (n: number) => client.machine<Shop>('shop').of(`large${n % TENANTS.large}`, PATIENT);
    await inParallel(TENANTS.large, 4, (n) => large(n).grow());
    const atStart = await measure();
    const rounds: Usage[][] = [];
    for (let round = 0; round < ROUNDS; round++) {
      await inParallel(VISITS.perRound, VISITS.perRound, (at) => visit(seeds, round * VISITS.perRound + at));
      await inParallel(4 * TENANTS.large, 4, (n) => (n % 3 === 0 ? large(n).sell(n) : large(n).items()));
      await inParallel(TENANTS.large, 4, (n) => large(n).report());
      rounds.push(await measure());
      console.log(`${runtime}, round ${round}: ${JSON.stringify(rounds[round])}`);
    }
    for (const [member, { native }] of atStart.entries()) {
      const samples = rounds.map((round) => round[member]!);
      const [early, late] = [samples.slice(ROUNDS / 4, ROUNDS / 2), samples.slice(-ROUNDS / 4)];
      const hasBegunSyncing = growthOf(early, late, 'threads') >= SYNC_THREADS.threads;
      for (const name of Object.keys(GROWTH_MAX) as (keyof Usage)[]) {
        const growth = growthOf(early, late, name) - (hasBegunSyncing ? SYNC_THREADS[name] : 0);
        expect.soft(growth, `${name} of member ${member}`).toBeLessThanOrEqual(GROWTH_MAX[name]);
      }
      const peak = Math.max(...samples.map((usage) => usage.native));
      expect.soft(peak - native, `open tenants of member ${member}`).toBeLessThanOrEqual(OPEN_TENANTS_BYTES[runtime]);
    }
  },
);
