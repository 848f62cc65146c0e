import { putEntry } from './kv-operations.js';
import { expect, GROUP, progressOf, type ScenarioRun } from './scenario-run.js';
import { NO_COMPACTION, type Scenarios } from './scenario.js';

export const REPLICATION_SCENARIOS: Scenarios = {
  // Raft paper, figure 8, with five computers.
  'figure-8': {
    nodes: 5,
    faultsMs: 60_000,
    config: {
      ...NO_COMPACTION,
      replicationFactor: 5,
      // One entry per message and one message at a time, so that an old entry arrives before the leader's own one.
      limits: { messageBytesMax: 1, inflightMessagesMax: 1 },
    },
    workload: { pauseMs: 20 },
    async play(run) {
      for (let round = 0; round < 4; round++) {
        await playFigure8(run);
        run.rejoin(...run.computers);
        await run.cluster.start();
        await run.wait(3_000);
      }
    },
  },

  // Raft paper, section 5.4.1: a deposed leader has many entries that were never committed, and returns just when its
  // successor dies.
  'long-old-tail': {
    faultsMs: 40_000,
    config: NO_COMPACTION,
    workload: { clients: 6, pauseMs: 5, keys: 10 },
    async play(run) {
      for (let round = 0; round < 4; round++) {
        const old = await run.leader();
        await run.wait(300);
        run.cutOff(old);
        const committed = progressOf(old, 'commitIndex');
        const next = await run.leader(run.except(old));
        await run.until(1_000, () => progressOf(next, 'commitIndex') > committed);
        next.kill();
        run.rejoin(old);
        await run.wait(3_000);
        await next.start();
        await run.wait(1_000);
      }
    },
  },

  // Raft paper, figure 2, AppendEntries rule 1: the appends of a leader to one follower are held back, and arrive after
  // that follower has entered a later term. It must reject them.
  'late-appends': {
    faultsMs: 6_000,
    workload: { clients: 1, pauseMs: 200, keys: 1 },
    async play(run) {
      const { leader, follower, third } = await run.roles(1_000);
      const term = progressOf(leader, 'term');
      run.network.clog(leader.name, follower.name);
      await leader.node.proposeToGroup(GROUP, putEntry('late', 'held back'));
      run.transfer(leader, third);
      const isLater = await run.until(1_000, () => progressOf(follower, 'term') > term);
      run.network.release(leader.name, follower.name);
      expect(isLater, `${follower.name} stays in term ${term}`);
    },
  },

  // A follower's disk is full while a backlog of many segments arrives. Then there is room for that backlog, but not
  // for twice as much. Random runs cannot show this, because a disk that they heal has no limit.
  'just-enough-room': {
    faultsMs: 8_000,
    config: NO_COMPACTION,
    workload: { clients: 1, pauseMs: 1_000, keys: 1 },
    async play(run) {
      const [entries, entryBytes, holder] = [20, 60_000, 0];
      const { leader, follower } = await run.roles(1_000);
      const { disk } = follower;
      const { usedBytes } = disk.files;
      disk.trouble({ holder, capacityBytes: usedBytes });
      const put = (): Promise<unknown> => leader.node.proposeToGroup(GROUP, putEntry('large', 'x'.repeat(entryBytes)));
      await Promise.all(Array.from({ length: entries }, put));
      const index = progressOf(leader, 'commitIndex');
      await run.wait(1_000);
      disk.relieve(holder);
      disk.trouble({ holder, capacityBytes: usedBytes + 1.5 * entries * entryBytes });
      const hasCaughtUp = await run.until(4_000, () => progressOf(follower, 'appliedIndex') >= index);
      disk.relieve(holder);
      expect(hasCaughtUp, `${follower.name} does not catch up, although its disk has room`);
    },
  },
};

async function playFigure8(run: ScenarioRun): Promise<void> {
  const { leader: first, follower: helper } = await run.roles();
  const rest = run.except(first, helper);
  // (a) A leader replicates entries to one other computer.
  for (const { name } of rest) run.network.disconnect(first.name, name);
  await run.wait(300);
  const committed = progressOf(first, 'commitIndex');
  // (b) It crashes. A third computer becomes leader, and appends only its own empty entry.
  first.kill();
  run.cutOff(helper);
  const third = await run.leader(rest);
  run.cutOff(third);
  await run.wait(50);
  // (c) That one crashes. One of the first two leads, and replicates the old entries to one more computer: three in
  // all.
  third.kill();
  run.rejoin(helper, first);
  await first.start();
  const second = await run.leader([first, helper]);
  await run.until(2_000, () => progressOf(second, 'commitIndex') > committed);
  // (d) It crashes before an entry of its own term is on three computers, and the third computer leads again.
  run.cutOff(second);
  second.kill();
  run.cutOff(first, helper);
  for (const { name } of rest) if (name !== third.name) run.network.reconnect(third.name, name);
  await third.start();
  await run.wait(3_000);
}
