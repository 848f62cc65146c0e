import { bankSubject, diskSubject, warehouseSubject } from '@flotilla/simulator/internal';
import type { Scenarios } from './scenario.js';

export const MACHINE_SCENARIOS: Scenarios = {
  // Answers are lost, and the callers repeat their commands at the next leader. It runs them again, and runs others on
  // top of them, before the sessions turn the repeats away.
  'repeats-at-the-next-leader': {
    subject: warehouseSubject,
    faultsMs: 6_000,
    workload: { clients: 4, pauseMs: 20 },
    async play(run) {
      for (let round = 0; round < 6; round++) {
        const { leader, follower } = await run.roles(500);
        for (const client of run.clients.slice(0, 2)) run.network.cut(leader.name, client);
        await run.wait(50);
        run.transfer(leader, follower);
        await run.wait(300);
        for (const client of run.clients) run.network.heal(leader.name, client);
      }
    },
  },
  // The power fails while a checkpoint is being written. The log is on the same disk, and its writes go on.
  'power-cut-in-a-checkpoint': {
    subject: diskSubject,
    faultsMs: 3_000,
    config: { compaction: { entries: 10 } },
    workload: { clients: 4, pauseMs: 20 },
    async play(run) {
      const { follower } = await run.roles(1_000);
      const hangs = run.hangDisk(follower, ({ path }) => path.startsWith('machines/'));
      await run.expectWithin(1_000, hangs, 'no checkpoint was written');
      await run.wait(200);
      follower.powerCut('none');
      run.releaseDisks();
      await follower.start();
    },
  },
  // The leader changes between the run of a message and its record, so the next one offers the message again.
  'messages-at-the-next-leader': {
    subject: bankSubject,
    faultsMs: 6_000,
    workload: { clients: 4, pauseMs: 20 },
    async play(run) {
      for (let round = 0; round < 8; round++) {
        const { leader, follower } = await run.roles(500);
        run.transfer(leader, follower);
      }
    },
  },
};
