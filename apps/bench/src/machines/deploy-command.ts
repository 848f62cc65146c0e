import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { FlotillaClient, Instances } from '@flotilla/client';
import { freePorts, temporaryFolder } from '@flotilla/fleet';
import { type AnyMachine, instancesOf } from '@flotilla/machine/internal';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { elapsedMs, median, runLoad } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Row } from '../figures/table.js';
import { connect } from '../processes/local-servers.js';
import { Remote } from '../processes/remote.js';
import type { DeployMember } from './deploy-member.js';
import { type Deploy, DEPLOYS } from './deployed-orders.js';

export const MACHINE_DEPLOY: Measurement = {
  name: 'machine-deploy',
  description: `Kills three members one by one, and starts them with other code, while a client searches and sends commands.
The first deploy has a migration and the same index. The second changes the index; its other members start once that is built.`,
  flags: { instances: '100000' },
  measure: (flags) =>
    withOrders(flags.number('instances'), async (cluster) => ({
      rows: [await deployed(cluster, 'with migrate'), await deployed(cluster, 'changed index')],
      notes: [],
    })),
};

export const MACHINE_FOLLOWED_SEARCHES: Measurement = {
  name: 'machine-followed-searches',
  description: `Measures commands that change an index, in turns with and without followed searches, each for the orders of another customer.
The commands go to customers whom nobody follows, or to any. The processor time is that of the three members.`,
  flags: { instances: '100000', followers: '1000', callers: '48', seconds: '3', runs: '3' },
  measure: (flags) =>
    withOrders(flags.number('instances'), async (cluster) => ({ rows: await followed(cluster, flags), notes: [] })),
};

const MEMBER = fileURLToPath(new URL('./machines/deploy-member.js', import.meta.url));
const ORDERS_OF_CUSTOMER = 20;
const FILLERS = 256;
/** A followed search takes two of a client's 1,024 watches. */
const FOLLOWERS_PER_CLIENT = 250;
/** The pause between two calls during a deploy, and between two restarts (ms). */
const CALL_PAUSE_MS = 20;
const RESTART_PAUSE_MS = 3_000;
const BUILD_MS = 1_800_000;

interface Cluster {
  readonly instances: number;
  readonly seeds: readonly string[];
  readonly client: FlotillaClient;
  readonly orders: Instances<AnyMachine>;
  readonly members: readonly Remote<DeployMember>[];
  restart(at: number, deploy: Deploy): Promise<void>;
}

const below = (limit: number): number => Math.floor(runtime.random() * limit);
const customerOf = (order: number): string => `customer-${Math.floor(order / ORDERS_OF_CUSTOMER)}`;

async function change(orders: Instances<AnyMachine>, order: number): Promise<void> {
  await orders.of(`order-${order}`)['set']?.(customerOf(order) as never, below(1e6) as never);
}

async function withOrders<T>(instances: number, use: (cluster: Cluster) => Promise<T>): Promise<T> {
  await using folder = await temporaryFolder();
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const members: Remote<DeployMember>[] = [];
  const restart = async (at: number, deploy: Deploy): Promise<void> => {
    await members[at]?.kill();
    const member = (members[at] = Remote.start<DeployMember>([MEMBER]));
    await member.call('start', join(folder.path, `${at}`), seeds[at] as string, seeds, deploy);
  };
  try {
    await Promise.all(seeds.map((_, at) => restart(at, 'first')));
    await using client = await connect(seeds);
    const orders = client.machine<AnyMachine>();
    await orders.find('byCustomer').count();
    let next = 0;
    const fill = async (): Promise<void> => {
      while (next < instances) await change(orders, next++);
    };
    await Promise.all(Array.from({ length: FILLERS }, fill));
    return await use({ instances, seeds, client, orders, members, restart });
  } finally {
    await Promise.all(members.map((member) => member.kill()));
  }
}

async function deployed(cluster: Cluster, deploy: Deploy): Promise<Row> {
  const { instances, client, orders } = cluster;
  const withNewCode = instancesOf(DEPLOYS[deploy], client);
  let builtMs = 0;
  const deploying = (async () => {
    for (const at of cluster.seeds.keys()) {
      await cluster.restart(at, deploy);
      // Before, the member has not told the others of its code.
      await delay(RESTART_PAUSE_MS);
      if (at === 0)
        builtMs = await elapsedMs(() => withNewCode.find('byCustomer', { limit: 1, timeoutMs: BUILD_MS }).page());
    }
  })();
  const failed = { searches: 0, commands: 0 };
  const times: number[] = [];
  const search = async (): Promise<void> => {
    const { items } = await orders.find('byCustomer', { equals: customerOf(below(instances)) }).page();
    if (items.length !== ORDERS_OF_CUSTOMER) throw new Error(`a search has found ${items.length} orders`);
  };
  await Promise.all([
    runLoad(1, deploying, async () => {
      times.push(await elapsedMs(() => search().catch(() => failed.searches++)));
      await delay(CALL_PAUSE_MS);
    }),
    runLoad(1, deploying, async () => {
      await change(orders, below(instances)).catch(() => failed.commands++);
      await delay(CALL_PAUSE_MS);
    }),
  ]);
  return {
    instances,
    deploy,
    searches: times.length,
    'failed or short': failed.searches,
    'median ms': median(times),
    'longest ms': Math.max(...times),
    'failed commands': failed.commands,
    'new code waits, s': builtMs / 1_000,
  };
}

async function followed(cluster: Cluster, flags: Flags): Promise<Row[]> {
  const { instances, orders, members } = cluster;
  const followers = flags.number('followers');
  const cpuUs = async (): Promise<number> =>
    (await Promise.all(members.map((member) => member.call('cpuUs')))).reduce((sum, each) => sum + each);
  const run = async (first: number): Promise<{ rate: number; us: number }> => {
    const before = await cpuUs();
    const end = delay(1_000 * flags.number('seconds'));
    const load = await runLoad(flags.number('callers'), end, () => change(orders, first + below(instances - first)));
    return { rate: load.perSecond, us: ((await cpuUs()) - before) / load.requests };
  };
  const unfollowed = followers * ORDERS_OF_CUSTOMER;
  const runs: Record<'alone' | 'others' | 'any', Awaited<ReturnType<typeof run>>>[] = [];
  for (let left = flags.number('runs'); left > 0; left--) {
    const alone = await run(0);
    await using _ = await follow(cluster, followers);
    runs.push({ alone, others: await run(unfollowed), any: await run(0) });
  }
  const [rate, us] = [median(runs.map(({ alone }) => alone.rate)), median(runs.map(({ alone }) => alone.us))];
  return (['others', 'any'] as const).map((customers) => ({
    instances,
    followers,
    customers,
    'commands per s, alone': rate,
    followed: median(runs.map((each) => each[customers].rate)),
    'µs per command, alone': us,
    'followed, µs': median(runs.map((each) => each[customers].us)),
  }));
}

/** Resolves once each follower has its first page. */
async function follow({ seeds }: Cluster, followers: number): Promise<AsyncDisposable> {
  const clients: FlotillaClient[] = [];
  for (let follower = 0; follower < followers; follower++) {
    if (follower % FOLLOWERS_PER_CLIENT === 0) clients.push(await connect(seeds));
    const orders = (clients.at(-1) as FlotillaClient).machine<AnyMachine>();
    const live = orders.find('byCustomer', { equals: customerOf(follower * ORDERS_OF_CUSTOMER) }).follow();
    await new Promise<void>((resolve, reject) => {
      live.subscribe(({ connected, error }) => (error === undefined ? connected && resolve() : reject(error)));
    });
  }
  return { [Symbol.asyncDispose]: async () => void (await Promise.all(clients.map((client) => client.close()))) };
}
