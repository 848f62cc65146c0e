import { ONE_GROUP, type Scenario } from './scenario.js';

const CLIENTS = 4;

/** Clients are cut off for longer than their sessions live. All replicas must end these sessions at the same entry. */
export const silentClients: Scenario = {
  name: 'silent-clients',
  source: 'Thesis, section 6.3',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 85_000,
    config: ONE_GROUP,
    workload: { clients: CLIENTS, pauseMs: 300, keys: 2, valueBytes: 16 },
  },
  async play({ network }, wait) {
    await wait(3_000);
    for (let number = 1; number <= CLIENTS; number++) network.isolate(`client${number}`);
    await wait(80_000);
    network.restore();
    return undefined;
  },
};
