import { Prng } from '@flotilla/runtime/virtual';
import { type FilesCall, type FilesFault, randomSurvival, type Survival } from '@flotilla/storage/memory';
import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { SimulatedNode } from '../../world/simulated-node.js';
import { activeFaults } from '../active/active-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import { drawAction, drawMachine, targetMachine } from '../fault-builders.js';
import { startAgain, takeDown, undoAndRestart } from './machines-down.js';

const DOWN_MS = [200, 10_000] as const;
const SECTOR_BYTES = 512;

/** The process is killed and restarted, and the power fails during recovery. */
export const crashDuringStart: Fault = {
  kind: 'crash-during-start',
  family: 'process',
  everyMs: 12_000,
  draw: drawAction({ target: drawMachine, lastsMs: DOWN_MS, amount: (prng) => prng.integer(1, 60) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined || !node.isUp || node.isPaused) return;
    let calls = 0;
    crashAt(cluster, action, node, () => ++calls >= action.amount, anySurvival(action));
    node.kill();
    startAgain(cluster, node.name);
  },
  heal: undoAndRestart,
};

/** The power fails during a call that changes the disk. */
export const crashAtDiskCall: Fault = {
  kind: 'crash-at-disk-call',
  family: 'process',
  everyMs: 8_000,
  draw: drawAction({ target: drawMachine, lastsMs: DOWN_MS, amount: (prng) => prng.integer(1, 20) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined || !node.isUp || node.isPaused) return;
    let calls = 0;
    crashAt(cluster, action, node, (call) => isChange(call) && ++calls >= action.amount, anySurvival(action));
  },
  heal: undoAndRestart,
};

/** The power fails during a write, so that only some of its sectors reach the disk. */
export const tornWrite: Fault = {
  kind: 'torn-write',
  family: 'disk',
  everyMs: 8_000,
  draw: drawAction({ target: drawMachine, lastsMs: DOWN_MS }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined || !node.isUp || node.isPaused) return;
    const prng = new Prng(`torn/${action.number}/${action.choice}`);
    // The first sector survives, the second does not, and the rest survive at random.
    let asked = 0;
    const torn: Survival = ({ what, count }) => {
      if (what !== 'sector') return count - 1;
      asked++;
      if (asked <= 2) return asked === 1 ? count - 1 : 0;
      return prng.integer(0, count);
    };
    const isLarge = ({ operation, length }: FilesCall): boolean =>
      operation === 'writeAt' && length >= 2 * SECTOR_BYTES;
    crashAt(cluster, action, node, isLarge, torn);
  },
  heal: undoAndRestart,
};

/** Cuts the power during the first disk call that matches `when`, even after a restart. */
export function crashAt(
  cluster: SimulatedCluster,
  action: FaultAction,
  node: SimulatedNode,
  when: (call: FilesCall) => boolean,
  survival: Survival,
): void {
  let crashed = false;
  node.disk.trouble({
    holder: action.number,
    fault: (call): FilesFault | undefined => {
      if (crashed || !when(call)) return undefined;
      crashed = true;
      const { life } = node;
      cluster.director.nextTurn(() => {
        if (node.life === life) takeDown(cluster, action, node, () => node.powerCut(survival));
      });
      return { kind: 'crash', when: 'during' };
    },
  });
  activeFaults(cluster).undoLater(action, () => node.disk.relieve(action.number));
}

function anySurvival({ number, choice }: FaultAction): Survival {
  const prng = new Prng(`survival/${number}/${choice}`);
  return randomSurvival(() => prng.float());
}

function isChange({ operation }: FilesCall): boolean {
  return operation !== 'readAt' && operation !== 'size' && operation !== 'list' && operation !== 'close';
}
