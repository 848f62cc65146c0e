import { automaticBackupSubject, backupSubject, splitBackupSubject } from '@flotilla/simulator/internal';
import type { SimulatedNode } from '@flotilla/simulator';
import { idOf } from './scenario-run.js';
import type { Scenarios } from './scenario.js';

export const BACKUP_SCENARIOS: Scenarios = {
  // The request for a hold reaches one leader only after the holds of the others have expired.
  'late-hold': {
    subject: backupSubject,
    faultsMs: 8_000,
    config: { numGroups: 2, electionTimeoutMs: 2_000 },
    workload: { clients: 2, pauseMs: 40 },
    async play(run) {
      const [coordinator, punctual, late] = run.computers as [SimulatedNode, SimulatedNode, SimulatedNode];
      await run.cluster.admin.transfer(1, idOf(punctual));
      await run.cluster.admin.transfer(2, idOf(late));
      for (let round = 0; round < 4; round++) {
        // A backup first waits for all statuses. The check has passed this link 20 ms later, and the hold has not.
        run.network.clog(late.name, 'backup');
        await run.wait(900);
        run.network.release(late.name, 'backup');
        await run.wait(20);
        run.network.clog(coordinator.name, late.name);
        await run.wait(800);
        run.network.release(coordinator.name, late.name);
      }
    },
  },
  // The subject's own writers crash, its store fails, and some tenants are damaged for longer than the retention.
  'points-are-stored': {
    subject: automaticBackupSubject,
    faultsMs: 24_000,
    config: { numGroups: 2, compaction: { entries: 200 } },
    workload: { clients: 1, pauseMs: 200 },
    play: () => Promise.resolve(),
  },
  // The same, while the subject's operator splits the groups. Most tenants do not change between two points.
  'points-across-splits': {
    subject: splitBackupSubject,
    faultsMs: 40_000,
    config: { numGroups: 1, compaction: { entries: 200 } },
    workload: { clients: 1, pauseMs: 800 },
    play: () => Promise.resolve(),
  },
};
