import { failingEntry, putEntry } from './kv-operations.js';
import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, until } from './steps.js';

const CLIENTS = 6;

/**
 * Writes arrive and are applied, but their answers are lost and the connections break. Clients with a session retry,
 * and must get the first result. Those without one must report an unknown outcome.
 */
export const lostAnswers: Scenario = {
  name: 'lost-answers',
  source: 'Thesis, section 6.3; RedisRaft #13',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 10_000,
    config: ONE_GROUP,
    workload: { clients: CLIENTS, pauseMs: 100, keys: 2, valueBytes: 16 },
  },
  async play({ names, network }, wait) {
    const links = names.flatMap((name) =>
      Array.from({ length: CLIENTS }, (_, at) => [name, `client${at + 1}`] as const),
    );
    for (let round = 0; round < 8; round++) {
      await wait(900);
      for (const [name, client] of links) network.cut(name, client);
      await wait(150);
      for (const [name, client] of links) network.heal(name, client);
    }
    return undefined;
  },
};

/**
 * Thesis, section 6.3: a request of a client is delayed. The client retries, the retry is applied, the client sends
 * further requests, and then the first request arrives.
 */
export const lateAttempt: Scenario = {
  name: 'late-attempt',
  source: 'Thesis, section 6.3; RedisRaft #13',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 60_000,
    config: ONE_GROUP,
    workload: { clients: 6, pauseMs: 50, keys: 2, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const clients = Array.from({ length: 6 }, (_, at) => `client${at + 1}`);
    for (let round = 0; round < 6; round++) {
      const leader = await leaderOf(cluster, wait, 1);
      const other = [...cluster.nodes.values()].find(({ name }) => name !== leader?.name);
      if (leader?.nodeId === undefined || other?.nodeId === undefined) return undefined;
      for (const client of clients) cluster.network.clog(client, leader.name);
      await wait(300);
      cluster.background('transfer', leader.node.transfer(1, other.nodeId));
      await until(wait, 2_000, () => cluster.leader(1)?.name === other.name);
      await wait(4_000);
      if (cluster.leader(1)?.name === other.name) {
        cluster.background('transferring back', other.node.transfer(1, leader.nodeId));
        await until(wait, 2_000, () => cluster.leader(1)?.name === leader.name);
      }
      for (const client of clients) cluster.network.release(client, leader.name);
      await wait(1_500);
    }
    return undefined;
  },
};

const SILENT_CLIENTS = 4;

/** Clients are cut off for longer than their sessions live. All replicas must end these sessions at the same entry. */
export const silentClients: Scenario = {
  name: 'silent-clients',
  source: 'Thesis, section 6.3',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 85_000,
    config: ONE_GROUP,
    workload: { clients: SILENT_CLIENTS, pauseMs: 300, keys: 2, valueBytes: 16 },
  },
  async play({ network }, wait) {
    await wait(3_000);
    for (let number = 1; number <= SILENT_CLIENTS; number++) network.isolate(`client${number}`);
    await wait(80_000);
    network.restore();
    return undefined;
  },
};

/** Transactions that write and then fail. They must not change any key or the revision of the group. */
export const failingTransaction: Scenario = {
  name: 'failing-transaction',
  source: 'etcd: a transaction is applied completely or not at all',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 10_000,
    config: ONE_GROUP,
    workload: { clients: 2, pauseMs: 50, keys: 4, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(1_000);
    const leader = await leaderOf(cluster, wait, 1);
    if (leader?.running === undefined) return 'group 1 has no leader';
    for (let round = 0; round < 3; round++) {
      await leader.running.proposeToGroup(1, putEntry('written', `round ${round}`));
      await leader.running.proposeToGroup(1, failingEntry('never written', `round ${round}`));
    }
    return undefined;
  },
};
