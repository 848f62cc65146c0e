import { delay } from '@flotilla/runtime';
import { abortable } from '../../host/async/waits.js';
import type { Group } from '../../host/group/group.js';
import type { Deletion, SplitContext } from './disk-forks.js';

/** The pause while the state is being stored or replaced (ms). */
const BUSY_MS = 10;

/** Lets a running parent delete what has left it, at the pace of background work. */
export function deletionIn({ firstSnapshots, runtime, stopping }: SplitContext, group: Group): Deletion {
  const unlessBusy = async <T>(work: () => T | Promise<T>): Promise<{ readonly result: T } | undefined> => {
    const refusal = group.refusal();
    if (refusal !== undefined) throw refusal;
    return group.delivery.isInstalling || group.delivery.isPaused ? undefined : { result: await work() };
  };
  return {
    index: group.appliedIndex,
    checkpoint: () => firstSnapshots.disk.checkpoint(group),
    async step(work) {
      for (; ; await delay(runtime, BUSY_MS, stopping)) {
        const endStep = firstSnapshots.pace.begin();
        const done = await abortable(stopping, () => group.turns.alone(() => unlessBusy(work)));
        await endStep();
        if (done !== undefined) return done.result;
      }
    },
  };
}
