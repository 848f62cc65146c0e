import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf } from './steps.js';

/** Well below the election timeout (virtual ms). */
const WRITE_MS = 100;

/**
 * The disk of a follower is slow, so it learns that entries are committed long before it applies them. Meanwhile it
 * serves reads and takes snapshots. At the end it restarts from a snapshot.
 */
export const slowFollowerDisk: Scenario = {
  name: 'slow-follower-disk',
  source: 'etcd 3.5 #13766; thesis, section 6.4',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 10_000,
    config: { ...ONE_GROUP, compaction: { entries: 50 }, limits: { applyEntriesMax: 2 } },
    workload: { clients: 6, pauseMs: 50, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const leader = await leaderOf(cluster, wait, 1);
    const slow = [...cluster.nodes.values()].find((node) => node !== leader);
    if (leader === undefined || slow === undefined) return 'group 1 has no leader';
    slow.disk.onCall = ({ operation, path }) =>
      operation === 'writeAt' && path.includes('segment-') ? { kind: 'wait', until: wait(WRITE_MS) } : undefined;
    await wait(7_000);
    slow.disk.onCall = undefined;
    slow.kill();
    await slow.start();
    return undefined;
  },
};
