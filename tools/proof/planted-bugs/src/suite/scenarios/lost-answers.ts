import { ONE_GROUP, type Scenario } from './scenario.js';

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
