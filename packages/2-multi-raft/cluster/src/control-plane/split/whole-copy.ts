import { invariant } from '@flotilla/errors';
import type { SplitHistory } from '@flotilla/routing';
import type { StateMachine } from '../../host/state-machine.js';
import type { CopyTarget, DiskForks } from './disk-forks.js';

/** A child that a repair or a recovery has opened on an empty folder. */
interface OpenChild {
  readonly child: number;
  readonly machine: StateMachine;
  readonly folder?: string | undefined;
  readonly held: AsyncIterable<Uint8Array>;
  readonly checkpoint: CopyTarget['checkpoint'] | undefined;
}

/** See `DiskForks.fill`. The parent has had its checkpoint, and applies nothing meanwhile. */
export async function copyAtOnce(
  forks: DiskForks,
  { splits }: SplitHistory,
  { child, machine, folder = '', held, checkpoint }: OpenChild,
): Promise<void> {
  const split = splits.find((each) => each.child === child);
  invariant(split !== undefined, 'a parent holds only a fork of its own');
  using copy = forks.copy(split, {
    emptyFolder: () => Promise.resolve(folder),
    open: () => Promise.resolve(machine),
    checkpoint: async () => await checkpoint?.(),
    afterCheckpointOfParent: (use) => use(),
    pause: () => Promise.resolve(),
  });
  await copy.finish(held);
}
