import { Prng } from '@flotilla/runtime/virtual';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { Fault } from '../fault.js';
import { drawAction, drawLogUniform, drawMachine, targetMachine } from '../fault-builders.js';

/** Every call of a disk takes longer, up to a second. */
export const slowDisk: Fault = {
  kind: 'slow-disk',
  family: 'disk',
  everyMs: 10_000,
  draw: drawAction({ target: drawMachine, lastsMs: [500, 20_000], amount: (prng) => drawLogUniform(prng, 2, 1_000) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined) return;
    const { disk } = node;
    const prng = new Prng(`slow/${action.number}/${action.choice}`);
    disk.trouble({
      holder: action.number,
      fault: () => {
        activeFaults(cluster).tookEffect(action);
        return { kind: 'wait', until: disk.later(action.amount * prng.float()) };
      },
    });
    activeFaults(cluster).undoLater(action, () => disk.relieve(action.number));
  },
  heal: undoFault,
};

/** Writes and syncs hang until the fault is healed or the process ends. */
export const hangingSync: Fault = {
  kind: 'hanging-sync',
  family: 'disk',
  everyMs: 10_000,
  draw: drawAction({ target: drawMachine, lastsMs: [200, 30_000] }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined) return;
    const { disk } = node;
    const waiting: (() => void)[] = [];
    disk.trouble({
      holder: action.number,
      fault: ({ operation }) => {
        if (operation !== 'writeAt' && operation !== 'sync' && operation !== 'syncFolder') return undefined;
        activeFaults(cluster).tookEffect(action);
        const until = new Promise<void>((resolve) => waiting.push(resolve));
        // The completion runs in the process, which may be paused or dead by then.
        return { kind: 'wait', until: until.then(() => disk.later(0)) };
      },
      ended: () => {
        for (const resolve of waiting) resolve();
      },
    });
    activeFaults(cluster).undoLater(action, () => disk.relieve(action.number));
  },
  heal: undoFault,
};
