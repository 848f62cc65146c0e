import { bytesOf, chunksAround, chunksOf } from './replica.js';
import type { Checks } from './trial.js';
import { ContractViolation } from './violation.js';

export const SNAPSHOT_CHECKS: Checks = {
  async 'a snapshot has the whole state'(trial) {
    for (const position of [0, trial.half, trial.all]) {
      const replica = await trial.replicaAt(0);
      await replica.restore(chunksOf(await trial.snapshotAt(position)));
      await trial.expectToContinue(replica, position, `after a restore of ${position} commands`);
    }
  },

  async 'a snapshot does not see the commands that are applied while it is read'(trial) {
    const source = await trial.replicaAt(trial.half);
    let position = trial.half;
    const applyUpTo = async (next: number): Promise<void> => {
      await trial.apply(source, position, next);
      position = next;
    };
    // Half of the remaining commands come before the first chunk, and half of the rest after each chunk.
    const applySome = (): Promise<void> => applyUpTo(Math.ceil((position + trial.all) / 2));
    const snapshot = await source.withSnapshot(async (pinned) => {
      await applySome();
      return await bytesOf(pinned, applySome);
    });
    await applyUpTo(trial.all);
    await trial.expectState(source, trial.all, 'after commands during a snapshot');

    const replica = await trial.replicaAt(0);
    await replica.restore(chunksOf(snapshot));
    await trial.expectToContinue(replica, trial.half, 'after a restore of a snapshot that was read during commands');
  },

  async 'a snapshot may be released without being read'(trial) {
    const source = await trial.replicaAt(trial.half);
    await source.withSnapshot(() => Promise.resolve());
    await trial.expectToContinue(source, trial.half, 'after an unread snapshot');
    const replica = await trial.replicaAt(0);
    await replica.restore(chunksOf(await source.snapshot()));
    await trial.expectState(replica, trial.all, 'after a restore of the snapshot that followed an unread one');
  },

  async 'restore replaces the whole state'(trial) {
    for (const position of [0, trial.half]) {
      const replica = await trial.usedReplica();
      await replica.restore(chunksOf(await trial.snapshotAt(position)));
      await trial.expectToContinue(replica, position, `after a restore of ${position} commands over a larger state`);
    }
  },

  async 'restore takes chunks that are cut anywhere'(trial) {
    const snapshot = await trial.snapshotAt(trial.all);
    for (const size of [1, 7]) {
      const replica = await trial.replicaAt(0);
      await replica.restore(chunksOf(snapshot, size));
      await trial.expectState(replica, trial.all, `after a restore from ${size}-byte chunks`);
    }
  },

  async 'an interrupted restore rejects, leaves the old state, and can be repeated'(trial) {
    const snapshot = await trial.snapshotAt(trial.half);
    const replica = await trial.usedReplica();
    const interrupted = chunksAround(snapshot, () => {
      throw new Error('the test has interrupted the snapshot');
    });
    const [{ status }] = await Promise.allSettled([replica.restore(interrupted)]);
    if (status === 'fulfilled') throw new ContractViolation('restore must reject if its chunks throw, and resolved');
    await trial.expectState(replica, trial.all, 'after an interrupted restore');
    await replica.restore(chunksOf(snapshot));
    await trial.expectToContinue(replica, trial.half, 'after a repeated restore');
  },
};
