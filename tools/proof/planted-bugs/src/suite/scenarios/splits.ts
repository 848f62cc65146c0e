import { utf8Encode } from '@flotilla/bytes/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { SimulatedNode } from '@flotilla/simulator';
import { engineSplitSubject, tenantSplitSubject } from '@flotilla/simulator/internal';
import { GROUP, idOf, type ScenarioRun } from './scenario-run.js';
import type { Scenario, Scenarios } from './scenario.js';

const TWO_GROUPS: Omit<Scenario, 'play'> = {
  faultsMs: 15_000,
  config: { numGroups: 2, splitRequestsPerSecond: 0 },
  workload: { clients: 1, pauseMs: 300, keys: 5 },
};

/** These scenarios test the promises of docs/internals/splits.md and docs/guide/growing.md. */
export const SPLIT_SCENARIOS: Scenarios = {
  // Busy vShards are split out one by one. In every second round the answers of the parent's leader are delayed, so
  // that clients retry at the child what the parent has applied.
  'splits-under-load': {
    faultsMs: 16_000,
    config: { splitRequestsPerSecond: 0 },
    workload: { clients: 10, pauseMs: 20, keys: 5 },
    async play(run) {
      const { cluster, network } = run;
      await run.wait(1_500);
      for (const [round, key] of ['key 0', 'key 1', 'key 2', 'key 3', 'key 4', '{lock/job}'].entries()) {
        const leader = await run.leader();
        const delayed = round % 2 === 1 ? run.clients : [];
        for (const client of delayed) network.clog(leader.name, client);
        // The parent applies the next request of each client before it forks.
        if (delayed.length > 0) await run.wait(100);
        cluster.background('split', leader.node.split(GROUP, { vshards: [vshardOfKey(utf8Encode(key))] }));
        await run.wait(100);
        // With another leader, the retries are answered.
        const child = cluster.groups.at(-1) ?? 0;
        cluster.background('transfer', leader.node.transfer(child, (idOf(leader) % 3) + 1));
        await run.wait(delayed.length === 0 ? 400 : 2_500);
        for (const client of delayed) network.release(leader.name, client);
        await run.wait(500);
      }
    },
  },

  // Keyspaces move while the answers to their tenants are delayed, so that they retry at the child what the parent has
  // applied.
  'tenants-miss-answers': {
    faultsMs: 25_000,
    config: { splitRequestsPerSecond: 0 },
    workload: { clients: 1, pauseMs: 1_000, tenants: true },
    async play(run) {
      for (let round = 0; round < 5; round++) {
        await run.wait(1_500);
        const { name } = await run.leader();
        run.network.clog(name, 'tenant1');
        await run.wait(3_500);
        run.network.release(name, 'tenant1');
      }
    },
  },

  // A few keys are written so often that the parent applies writes to them together with the fork.
  'splits-of-hot-keys': {
    faultsMs: 2_500,
    config: { splitRequestsPerSecond: 0 },
    workload: { clients: 10, pauseMs: 1, keys: 4 },
    async play(run) {
      await run.wait(1_200);
      for (const key of ['key 0', 'key 1', 'key 2', 'key 3']) {
        const { node } = await run.leader();
        run.cluster.background('split', node.split(GROUP, { vshards: [vshardOfKey(utf8Encode(key))] }));
        await run.wait(300);
      }
    },
  },

  // The operator of each of these two subjects keeps splitting the groups, while the clients write without a pause.
  'engines-are-split': {
    subject: engineSplitSubject,
    faultsMs: 30_000,
    workload: { clients: 8, pauseMs: 10 },
    play: () => Promise.resolve(),
  },
  'tenants-are-split': {
    subject: tenantSplitSubject,
    faultsMs: 20_000,
    config: { compaction: { entries: 200 } },
    workload: { clients: 4, pauseMs: 5 },
    play: () => Promise.resolve(),
  },

  // The parent takes a snapshot after its fork, and the power fails before any disk has the child.
  'power-cut-in-a-split': {
    ...TWO_GROUPS,
    async play(run) {
      await run.wait(3_000);
      await stallSplit(run, run.computers);
      for (const { node } of run.computers) await node.snapshotNow(GROUP);
      for (const computer of run.computers) computer.powerCut('none');
      run.releaseDisks();
      await run.cluster.start();
    },
  },

  // A node joins, so that replicas should move, while a child cannot elect its first leader.
  'join-during-an-election': {
    ...TWO_GROUPS,
    async play(run) {
      await run.wait(3_000);
      const followers = run.except(run.cluster.leader(0));
      // The rebalancer waits for further nodes, so its next sweep is the first to find the election.
      await run.cluster.addComputer().start();
      await stallSplit(run, followers);
      await run.wait(5_000);
    },
  },
};

/** Splits the group, while these computers cannot write the snapshot of the child. */
async function stallSplit(run: ScenarioRun, computers: readonly SimulatedNode[]): Promise<void> {
  for (const computer of computers) run.hangDisk(computer, ({ path }) => path.includes('snapshots/3-'));
  run.cluster.background('split', run.cluster.admin.split(GROUP));
  await run.wait(1_000);
}
