import { failingEntry, firstWriteEntries, putEntry } from './kv-operations.js';
import { GROUP } from './scenario-run.js';
import type { Scenarios } from './scenario.js';

export const CLIENT_SCENARIOS: Scenarios = {
  // Thesis, section 6.3; RedisRaft #13. Writes arrive and are applied, but their answers are lost and the connections
  // break. Clients with a session retry, and must get the first result. The others must report an unknown outcome.
  'lost-answers': {
    faultsMs: 10_000,
    workload: { clients: 6 },
    async play(run) {
      const links = run.computers.flatMap(({ name }) => run.clients.map((client) => [name, client] as const));
      for (let round = 0; round < 8; round++) {
        await run.wait(900);
        for (const link of links) run.network.cut(...link);
        await run.wait(150);
        for (const link of links) run.network.heal(...link);
      }
    },
  },

  // Thesis, section 6.3; RedisRaft #13. A request of a client is delayed. The client retries, the retry is applied, the
  // client sends further requests, and then the first request arrives.
  'late-attempt': {
    faultsMs: 60_000,
    workload: { clients: 6, pauseMs: 50 },
    async play(run) {
      for (let round = 0; round < 6; round++) {
        const { leader, follower } = await run.roles();
        for (const client of run.clients) run.network.clog(client, leader.name);
        await run.wait(300);
        run.transfer(leader, follower);
        await run.until(2_000, () => run.cluster.leader(GROUP) === follower);
        await run.wait(4_000);
        if (run.cluster.leader(GROUP) === follower) {
          run.transfer(follower, leader);
          await run.until(2_000, () => run.cluster.leader(GROUP) === leader);
        }
        for (const client of run.clients) run.network.release(client, leader.name);
        await run.wait(1_500);
      }
    },
  },

  // Liskov, Shrira and Wroclawski, "Efficient at-most-once messages": a copy of the write that opened a session arrives
  // after that session has ended, and another after the group has forgotten it.
  'late-first-write': {
    faultsMs: 260_000,
    workload: { pauseMs: 5_000 },
    async play(run) {
      const generation = async (): Promise<number> => (await run.leader()).node.sessionGeneration(GROUP);
      const propose = async (entry: Uint8Array): Promise<unknown> =>
        (await run.leader()).node.proposeToGroup(GROUP, entry);
      while ((await generation()) === 0) await run.wait(500);
      const first = await generation();
      const { put, end } = firstWriteEntries('written', first);
      for (const entry of [put, end, put]) await propose(entry);
      while ((await generation()) < first + 2) await run.wait(1_000);
      await propose(put);
    },
  },

  // Thesis, section 6.3: the registration of a session and its command arrive again after the client has closed.
  'late-bytes': {
    faultsMs: 600_000,
    workload: { clients: 1, pauseMs: 30_000, lateBytes: true },
    play: (run) => run.wait(599_000),
  },

  // RedisRaft: a leader replicates proposals, but the acknowledgements are lost. Its successor commits them, so their
  // outcome must be reported as unknown.
  'deposed-with-proposals': {
    faultsMs: 15_000,
    workload: { clients: 6 },
    async play(run) {
      for (let round = 0; round < 4; round++) {
        const { leader } = await run.roles(1_500);
        await run.deafen(leader, 2_000);
      }
    },
  },

  // Thesis, section 6.3: clients are cut off for longer than their sessions live. All replicas must end these sessions
  // at the same entry.
  'silent-clients': {
    faultsMs: 85_000,
    workload: { clients: 4, pauseMs: 300 },
    async play(run) {
      await run.wait(3_000);
      for (const client of run.clients) run.network.isolate(client);
      await run.wait(80_000);
      run.network.restore();
    },
  },

  // etcd: transactions write and then fail. They must not change any key or the revision of the group.
  'failing-transaction': {
    faultsMs: 10_000,
    workload: { pauseMs: 50, keys: 4 },
    async play(run) {
      const { leader } = await run.roles(1_000);
      for (let round = 0; round < 3; round++) {
        await leader.node.proposeToGroup(GROUP, putEntry('written', `round ${round}`));
        await leader.node.proposeToGroup(GROUP, failingEntry('never written', `round ${round}`));
      }
    },
  },
};
