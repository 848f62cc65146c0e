import type { SimulatedNode } from '@flotilla/simulator';
import { expect, GROUP, isLogWrite, leads, progressOf, statusOf } from './scenario-run.js';
import type { Scenarios } from './scenario.js';

/** Shorter than the pause of the leader balancer after a node has returned (virtual ms). */
const RESTART_MS = 400;
const RESTARTS_MAX = 8;

export const ELECTION_SCENARIOS: Scenarios = {
  // Raft paper, section 5.2: four voters are partitioned into two pairs. Neither pair may elect a leader.
  'even-halves': {
    nodes: 4,
    faultsMs: 8_000,
    config: { replicationFactor: 4 },
    workload: { clients: 1, pauseMs: 500, keys: 1 },
    async play(run) {
      const { names } = run.cluster;
      for (const one of names.slice(0, 2)) for (const other of names.slice(2)) run.network.disconnect(one, other);
      await run.wait(5_000);
    },
  },

  // canonical/raft #203; thesis, section 3.10: without any fault, a transfer must succeed within an election timeout,
  // although the other voters still hear the leader.
  'healthy-transfer': {
    faultsMs: 6_000,
    workload: { clients: 1, pauseMs: 200, keys: 1 },
    async play(run) {
      const { leader, follower } = await run.roles(2_000);
      run.transfer(leader, follower);
      await run.expectWithin(500, () => leads(follower), `${follower.name} does not lead after the transfer`);
    },
  },

  // Thesis, section 3.10: clients keep writing during a transfer, which lasts because its target is cut off.
  'transfer-under-writes': {
    faultsMs: 6_000,
    workload: { clients: 3, pauseMs: 20, keys: 3 },
    async play(run) {
      const { leader, follower } = await run.roles(2_000);
      run.transfer(leader, follower);
      await run.cutOffFor(500, follower);
    },
  },

  // etcd/raft: a follower is told to campaign and increases its term, but its vote requests are lost. Once its answers
  // arrive, the leader must step down; otherwise the follower would never follow again.
  'lost-campaign': {
    faultsMs: 10_000,
    async play(run) {
      const { leader, follower } = await run.roles(2_000);
      run.transfer(leader, follower);
      const campaigns = (): boolean => statusOf(follower)?.role === 'candidate';
      await run.expectWithin(1_000, campaigns, `${follower.name} does not campaign`);
      await run.cutOffFor(2_000, follower);
      await run.wait(4_000);
    },
  },

  // Thesis, section 9.6: a follower returns after it was cut off for many election timeouts. The leader must stay
  // leader in the same term.
  'returning-follower': {
    faultsMs: 40_000,
    async play(run) {
      const { leader, follower } = await run.roles(2_000);
      const term = progressOf(leader, 'term');
      await run.cutOffFor(15_000, follower);
      await run.wait(5_000);
      expectStillLeader(leader, term, 'a follower returned');
    },
  },

  // Cloudflare, November 2020; thesis, section 4.2.3. Three computers in a row: the leader is at one end and cannot be
  // heard at the other. The computer in the middle hears both and must keep following the leader.
  'half-seen-leader': {
    seed: 2,
    faultsMs: 40_000,
    // There are few writes, so that the computer at the other end has a complete log and could be elected.
    workload: { clients: 1, pauseMs: 30_000, keys: 1 },
    async play(run) {
      const { leader, follower } = await run.roles(3_000);
      const term = progressOf(leader, 'term');
      run.network.disconnect(leader.name, follower.name);
      await run.wait(20_000);
      run.network.reconnect(leader.name, follower.name);
      expectStillLeader(leader, term, 'it lost the link to one follower');
    },
  },

  // Thesis, section 6.2: a leader can send but not receive. It must step down within a few election timeouts, so that
  // its clients look for another leader.
  'deaf-leader': {
    faultsMs: 40_000,
    async play(run) {
      const { leader } = await run.roles(2_000);
      await run.deafen(leader, 4_000);
      expect(!leads(leader), `${leader.name} received nothing for 4 s, but still considers itself leader`);
    },
  },

  // hashicorp/raft #503, #612: the disk of the leader hangs. The leader must stop sending heartbeats, so that it is
  // replaced.
  'hung-disk': {
    faultsMs: 40_000,
    async play(run) {
      const { leader } = await run.roles(2_000);
      run.hangDisk(leader, isLogWrite);
      const isReplaced = (): boolean => (run.cluster.leader(GROUP) ?? leader) !== leader;
      await run.expectWithin(20_000, isReplaced, `the disk of ${leader.name} hung for 20 s, but it still leads`);
    },
  },

  // CockroachDB: no timers run in a quiescent group. Its leader loses power silently and must be replaced. Two other
  // things would wake the followers too, and are prevented: requests of clients, and the leader balancer.
  'idle-leader-dies': {
    nodes: 4,
    faultsMs: 35_000,
    config: { replicationFactor: 3, leaseReads: false },
    workload: { clients: 1, pauseMs: 8_000, keys: 1 },
    async play(run) {
      // Afterwards the computers reach each other, but no client reaches them.
      for (const { name } of run.computers) run.network.isolate(name);
      run.rejoin(...run.computers);
      const { leader, leaving, staying, spare } = await run.replacement();
      const followers = [leaving, staying];
      const isQuiescent = (): boolean => followers.every((node) => statusOf(node)?.quiescent === true);
      await run.expectWithin(20_000, isQuiescent, 'the group does not become quiescent');
      leader.powerCut('all');
      // The balancer pauses while a computer keeps restarting, for up to ten election timeouts.
      for (let restarts = 0; restarts < RESTARTS_MAX && !followers.some(leads); restarts++) {
        spare.kill();
        await spare.start();
        await run.wait(RESTART_MS);
      }
      run.network.restore();
      expect(followers.some(leads), `${leader.name} died while the group was idle, and there is no new leader`);
    },
  },
};

function expectStillLeader(leader: SimulatedNode, term: number, event: string): void {
  const now = statusOf(leader);
  const text = `${leader.name} led in term ${term}; after ${event} it is ${now?.role} in term ${now?.term}`;
  expect(now?.role === 'leader' && now.term === term, text);
}
