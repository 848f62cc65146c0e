import type { SimulatedNode } from '@flotilla/simulator';
import { connectKvClient } from '@flotilla/simulator/internal';
import { putEntry } from './kv-operations.js';
import { expect, GROUP, idOf, isLogWrite, progressOf, type ScenarioRun, statusOf } from './scenario-run.js';
import { NO_COMPACTION, type Scenarios } from './scenario.js';

const READER = 'reader';

export const READ_SCENARIOS: Scenarios = {
  // Jepsen on etcd and Consul (2014), and RedisRaft #19: the leader is cut off from the other nodes, but not from
  // clients, which read values from it that were overwritten elsewhere.
  'isolated-leader': {
    seed: 3,
    faultsMs: 30_000,
    // Without the quorum check the isolated leader never notices by itself.
    config: { checkQuorum: false },
    workload: { clients: 4, pauseMs: 10, keys: 1 },
    async play(run) {
      for (let round = 0; round < 4; round++) {
        const leader = await run.leader();
        await run.wait(500);
        await run.cutOffFor(4_000, leader);
        await run.wait(2_000);
      }
    },
  },

  // Thesis, section 6.4.1; YugaByte. The computer of a leader is suspended, and its clock stops too. When it resumes,
  // another leader has committed entries, although by its own clock no time has passed. It must not serve a read.
  'frozen-leader': {
    faultsMs: 10_000,
    config: { leaseReads: false },
    workload: { keys: 1 },
    async play(run) {
      const { leader } = await run.roles(1_000);
      const lastIndex = progressOf(leader, 'lastIndex');
      run.cutOff(leader);
      leader.pause('stands-still');
      const isOvertaken = (): boolean => run.except(leader).some((node) => progressOf(node, 'commitIndex') > lastIndex);
      await run.expectWithin(5_000, isOvertaken, `nothing was committed while ${leader.name} was suspended`);
      leader.resume();
      run.read(leader);
      await run.wait(1_000);
      run.rejoin(leader);
    },
  },

  // etcd #20418: a follower asks for a read index. The answer is delayed, the follower asks again, and then the first
  // answer arrives.
  'delayed-read-answers': {
    faultsMs: 40_000,
    config: { electionTimeoutMs: 1_000 },
    workload: { clients: 4, pauseMs: 10 },
    async play(run) {
      for (let round = 0; round < 10; round++) {
        const { leader, follower } = await run.roles(1_500);
        run.network.clog(leader.name, follower.name);
        // The follower repeats its request after four ticks, which is during the second pause.
        for (const pauseMs of [100, 200, 100]) {
          run.read(follower);
          await run.wait(pauseMs);
        }
        run.network.release(leader.name, follower.name);
      }
    },
  },

  // Thesis, sections 6.4 and 10.2.2; RedisRaft #18. A follower returns with a long backlog, which reaches it through a
  // small window. It must catch up while clients keep writing, and a linearizable read on it must wait for that.
  'lagging-follower': {
    faultsMs: 15_000,
    config: { ...NO_COMPACTION, limits: { messageBytesMax: 256, inflightMessagesMax: 2 } },
    workload: { clients: 4, pauseMs: 50 },
    async play(run) {
      const { leader, follower } = await run.roles();
      const { name } = follower;
      follower.kill();
      await run.wait(6_000);
      const committed = progressOf(leader, 'commitIndex');
      await follower.start();
      await run.until(3_000, () => statusOf(follower)?.leader === leader.nodeId);
      expect(progressOf(follower, 'appliedIndex') < committed, `${name} does not lag`);
      let servedAt = 0;
      const read = follower.node.readIndex(GROUP).then(() => (servedAt = progressOf(follower, 'appliedIndex')));
      run.cluster.background('read', read);
      await run.expectWithin(4_000, () => servedAt > 0, `${name} does not catch up and serve a read within 4 s`);
      expect(servedAt >= committed, `${name} serves a read at index ${servedAt}, but ${committed} was committed`);
    },
  },

  // etcd 3.5 #13766; thesis, section 6.4. The disk of a follower is slow, so it learns that entries are committed long
  // before it applies them. Meanwhile it serves reads and takes snapshots. At the end it restarts from a snapshot.
  'slow-follower-disk': {
    faultsMs: 10_000,
    config: { compaction: { entries: 50 }, limits: { applyEntriesMax: 2 } },
    workload: { clients: 6, pauseMs: 50, keys: 1 },
    async play(run) {
      const { follower } = await run.roles();
      // A write takes well below an election timeout.
      follower.disk.onCall = (call) => (isLogWrite(call) ? { kind: 'wait', until: run.wait(100) } : undefined);
      await run.wait(7_000);
      run.releaseDisks();
      follower.kill();
      await follower.start();
    },
  },

  // RedisRaft #18; etcd #3879. A follower serves a stale read and restarts. The commit index on its disk is older than
  // what it had applied, so it must refuse stale reads until it has heard from the leader.
  'stale-read-after-a-restart': {
    faultsMs: 15_000,
    config: NO_COMPACTION,
    // Any later write would carry the commit index to the disk.
    workload: { clients: 0 },
    async play(run) {
      const { leader, follower, third } = await run.roles();
      // A node serves clients only after it has heard from the leader of group 0, so that must be another computer.
      if (run.cluster.leader(0) !== third) await run.cluster.admin.transfer(0, idOf(third));
      for (const { name } of run.except(follower)) run.network.disconnect(READER, name);
      await leader.node.proposeToGroup(GROUP, putEntry('key', 'written'));
      await run.wait(200);
      const before = await staleRead(run, follower);
      follower.kill();
      run.network.disconnect(follower.name, leader.name);
      await follower.start();
      await run.until(1_500, () => follower.running?.lifecycle.phase === 'ready');
      const after = await staleRead(run, follower);
      run.network.reconnect(follower.name, leader.name);
      expect(
        before === 'written' && (after === 'written' || after === 'refused'),
        `a stale read on ${follower.name} gave '${before}' before its restart, and then '${after}'`,
      );
    },
  },
};

/** Reads with a new client, since an old one would still be waiting to reconnect. */
async function staleRead({ cluster }: ScenarioRun, node: SimulatedNode): Promise<string> {
  const client = await connectKvClient(cluster, READER, [node.address]);
  try {
    return (await client.get('key', { consistency: 'stale', timeoutMs: 500 }))?.text() ?? 'nothing';
  } catch {
    return 'refused';
  } finally {
    await client.close();
  }
}
