import { VSHARD_COUNT } from '@flotilla/routing';
import { chunksOf, type Replica } from './replica.js';
import type { Checks, Trial } from './trial.js';

/** More vShards would only repeat the checks. */
const VSHARDS_MAX = 4;

export const SPLIT_CHECKS: Checks = {
  async 'the commands of a vShard have the same results without those of the others'(trial) {
    for (const vshard of someVshards(trial)) await replicaWith(trial, (each) => each === vshard);
  },

  async 'dropVshard deletes all of its vShard, and nothing else'(trial) {
    for (const vshard of someVshards(trial)) {
      const replica = await trial.usedReplica();
      await replica.drop([vshard]);
      const expected = await replicaWith(trial, (each) => each !== vshard);
      await trial.expectSameState(replica, expected, `after vShard ${vshard} was dropped`);
    }
  },

  async 'dropVshard ends for a vShard without data'(trial) {
    const replica = await trial.usedReplica();
    await replica.drop([...Array(VSHARD_COUNT).keys()].filter((vshard) => !trial.vshards.includes(vshard)));
    await trial.expectState(replica, trial.all, 'after the vShards without data were dropped');
  },

  async 'a restored state can be dropped, and the next checkpoint stores that'(trial) {
    const [[vshard], replica] = [trial.vshards, await trial.replicaAt(0)];
    await replica.restore(chunksOf(await trial.snapshotAt(trial.all)));
    await replica.drop([vshard as number]);
    await replica.checkpoint();
    const restarted = trial.unopened(trial.folders.copyOf(replica.folder));
    await restarted.open();
    const expected = await replicaWith(trial, (each) => each !== vshard);
    await trial.expectSameState(restarted, expected, `after a restore, a drop of vShard ${vshard} and a crash`);
  },
};

function someVshards({ vshards }: Trial): number[] {
  return [...new Set(vshards)].slice(0, VSHARDS_MAX);
}

/** A new machine that has applied only the commands of some vShards. Their results must be those of the reference. */
async function replicaWith(trial: Trial, isWanted: (vshard: number) => boolean): Promise<Replica> {
  const replica = await trial.replicaAt(0);
  for (const [at, vshard] of trial.vshards.entries()) if (isWanted(vshard)) await trial.apply(replica, at, at + 1);
  return replica;
}
