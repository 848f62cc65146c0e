import type { SimulatedNode } from '@flotilla/simulator';
import { kvRevisionOf } from '@flotilla/simulator/internal';
import { compactEntry, putEntry } from './kv-operations.js';
import { expect, GROUP, hasLearner, hasUnapplied, isLogWrite, progressOf, type ScenarioRun } from './scenario-run.js';
import { NO_COMPACTION, type Scenarios } from './scenario.js';

/** Number of entries that only the deposed leader has. */
const TAIL = 200;

export const SNAPSHOT_SCENARIOS: Scenarios = {
  // hashicorp/raft #612: a follower needs a snapshot, as the log no longer contains the entries that it lacks, and at
  // first its disk fails to write it. Afterwards the follower must catch up.
  'broken-snapshot': {
    faultsMs: 30_000,
    config: { compaction: { entries: 5 } },
    workload: { clients: 3, pauseMs: 20, keys: 4 },
    async play(run) {
      const { follower } = await run.roles(1_000);
      await run.cutOffFor(4_000, follower);
      follower.disk.onCall = ({ operation, path }) =>
        operation === 'writeAt' && path.includes('.partial') ? { kind: 'fail' } : undefined;
      await run.wait(3_000);
      run.releaseDisks();
      await run.wait(10_000);
    },
  },

  // Watches begin on the leader, and stay there when it hands its leadership over. It then misses so many entries that
  // it needs a snapshot, but returns before it ends its watches. They must go on without a gap.
  'snapshot-under-a-watch': {
    faultsMs: 15_000,
    config: { compaction: { entries: 2 } },
    workload: { clients: 3, pauseMs: 10, keys: 4 },
    async play(run) {
      for (let round = 0; round < 4; round++) {
        const { leader, follower } = await run.roles(2_000);
        run.transfer(leader, follower);
        await run.leader([follower]);
        await run.cutOffFor(800, leader);
      }
    },
  },

  // A snapshot takes long to write. Meanwhile its data is overwritten and compacted. The snapshot must still be the
  // state at its index; the node restarts from it.
  'compaction-under-a-snapshot': {
    faultsMs: 30_000,
    config: NO_COMPACTION,
    workload: { keys: 4 },
    async play(run) {
      const { leader, follower } = await run.roles(1_000);
      await overwriteAndCompact(run, leader, follower, 'first');
      const hasHung = run.hangDisk(follower, ({ path }) => path.includes('.partial'));
      const taken = follower.node.snapshotNow(GROUP);
      run.cluster.background('snapshot', taken);
      await run.expectWithin(1_000, hasHung, 'no snapshot file was started');
      await overwriteAndCompact(run, leader, follower, 'second');
      // Compaction removes old versions while further commands are applied.
      await run.wait(1_000);
      run.releaseDisks();
      await taken;
      follower.powerCut('none');
      await run.wait(100);
      await follower.start();
      await run.wait(3_000);
    },
  },

  // hashicorp/raft #697, #704: a deposed leader has many entries that were never committed. Its successor has compacted
  // its log and sends a snapshot whose index is among them.
  'snapshot-below-a-tail': {
    faultsMs: 40_000,
    config: { compaction: { entries: 2 } },
    workload: { clients: 3, pauseMs: 300, keys: 10 },
    async play(run) {
      for (let round = 0; round < 3; round++) {
        const { leader: old } = await run.roles(2_000);
        run.cutOff(old);
        for (let entry = 0; entry < TAIL; entry++) {
          old.node.proposeToGroup(GROUP, putEntry(`tail ${round}`, `entry ${entry}`)).catch(() => undefined);
        }
        await run.wait(10);
        const end = progressOf(old, 'lastIndex');
        const next = await run.leader(run.except(old));
        const isCompacted = await run.until(5_000, () => progressOf(next, 'firstIndex') > end - TAIL + 1);
        expect(isCompacted && progressOf(next, 'lastIndex') < end, 'no snapshot ends among the uncommitted entries');
        run.rejoin(old);
      }
    },
  },

  // A follower's read of a snapshot hangs. It falls behind again and receives a newer one. Then the read ends. The
  // state of the replica must not go back.
  'snapshot-during-a-restore': {
    faultsMs: 30_000,
    config: { compaction: { entries: 2 } },
    workload: { clients: 3, pauseMs: 30, keys: 10 },
    async play(run) {
      const { follower } = await run.roles(2_000);
      const hasHung: () => boolean = run.hangDisk(
        follower,
        ({ operation, path }) => !hasHung() && operation === 'readAt' && path.endsWith('.snapshot'),
      );
      await run.cutOffFor(3_000, follower);
      await run.wait(5_000);
      await run.expectWithin(1_000, hasHung, 'no snapshot was read');
      const first = progressOf(follower, 'firstIndex');
      await run.cutOffFor(3_000, follower);
      await run.wait(5_000);
      expect(progressOf(follower, 'firstIndex') !== first, 'no second snapshot arrived');
      run.releaseDisks();
      await run.wait(3_000);
    },
  },

  // etcd #18055: a follower whose disk hangs knows that a membership change is committed. The change and later entries
  // are waiting to be applied. Then a snapshot replaces all of them.
  'snapshot-over-waiting-entries': {
    nodes: 4,
    faultsMs: 40_000,
    config: { replicationFactor: 3, compaction: { entries: 2 } },
    workload: { pauseMs: 30, keys: 4 },
    async play(run) {
      const { leader, leaving, staying: hung, spare } = await run.replacement(2_000);
      // The change itself has been written; the write of the new commit index hangs, and so do all later ones.
      const hasHung: () => boolean = run.hangDisk(
        hung,
        (call) => isLogWrite(call) && (hasHung() || (hasLearner(leader, spare) && hasUnapplied(hung))),
      );
      run.replace(leaving, spare);
      await run.expectWithin(3_000, hasHung, 'no membership change was waiting to be applied');
      const committed = progressOf(hung, 'commitIndex');
      const hasSnapshot = (computer: SimulatedNode): boolean => progressOf(computer, 'firstIndex') > committed + 1;
      run.cutOff(hung);
      await run.until(1_000, () => hasSnapshot(leader));
      run.rejoin(hung);
      await run.expectWithin(2_000, () => hasSnapshot(hung), 'no snapshot replaced the waiting entries');
      run.releaseDisks();
      await run.wait(3_000);
    },
  },
};

/** Overwrites a pair, writes another one, compacts everything before that, and waits for the follower to apply it. */
async function overwriteAndCompact(
  run: ScenarioRun,
  { node }: SimulatedNode,
  follower: SimulatedNode,
  value: string,
): Promise<void> {
  await node.proposeToGroup(GROUP, putEntry('pinned', value));
  const { result } = await node.proposeToGroup(GROUP, putEntry('beside it', value));
  const { index } = await node.proposeToGroup(GROUP, compactEntry(kvRevisionOf(result)));
  await run.until(1_000, () => progressOf(follower, 'appliedIndex') >= index);
}
