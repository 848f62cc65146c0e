import { ONE_GROUP, type Scenario } from './scenario.js';

/** Four voters are partitioned into two pairs. Neither pair may elect a leader. */
export const evenHalves: Scenario = {
  name: 'even-halves',
  source: 'Raft paper, section 5.2: a candidate needs the votes of a majority',
  seed: 1,
  plan: {
    nodes: 4,
    faultsMs: 8_000,
    config: { ...ONE_GROUP, replicationFactor: 4 },
    workload: { clients: 1, pauseMs: 500, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const { names, network } = cluster;
    for (const one of names.slice(0, 2)) for (const other of names.slice(2)) network.disconnect(one, other);
    await wait(5_000);
    return undefined;
  },
};
