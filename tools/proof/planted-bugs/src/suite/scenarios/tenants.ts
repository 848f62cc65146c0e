import { databaseSubject, deploySubject, tenantSubject } from '@flotilla/simulator/internal';
import type { Scenario, Scenarios } from './scenario.js';

/** The subject's own operator deploys the releases. No fault is needed. */
const RELEASES: Scenario = {
  subject: deploySubject,
  faultsMs: 25_000,
  config: { numGroups: 2, compaction: { entries: 200 } },
  play: () => Promise.resolve(),
};

// These races depend on the random pauses of runs, and not every seed has them. If a change of timing makes one of
// these scenarios stale, try other seeds first.
export const TENANT_SCENARIOS: Scenarios = {
  // A leader comes back while its runs are still under way, and with connections that have missed changes. Then it
  // stays, so that commands are quick, and followers run stale queries on files that change.
  'tenants-leader-away-and-back': {
    subject: tenantSubject,
    seed: 5,
    faultsMs: 30_000,
    config: { compaction: { entries: 200 } },
    workload: { clients: 4, keys: 1 },
    async play(run) {
      const { leader, follower } = await run.roles(500);
      for (let round = 0; round < 95; round++) {
        const [from, to] = round % 2 === 0 ? [leader, follower] : [follower, leader];
        run.transfer(from, to);
        await run.wait(150);
      }
    },
  },
  // The subject's own client takes the backups, some of them slowly.
  'databases-are-backed-up': {
    subject: databaseSubject,
    faultsMs: 8_000,
    config: { numGroups: 2, compaction: { entries: 200 } },
    workload: { clients: 3, pauseMs: 50 },
    play: () => Promise.resolve(),
  },
  'tenants-get-releases': { ...RELEASES, seed: 4 },
  // A member that has just refused its release still leads a group, and gets the calls of the others.
  'leader-refuses-its-release': { ...RELEASES, seed: 15 },
};
