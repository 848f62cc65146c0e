import { type FlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { abortable } from '../../host/async/waits.js';
import type { Group } from '../../host/group/group.js';
import type { Deletion, DiskForks, SplitContext, SplitFailure } from './disk-forks.js';

/** The pause after a deletion has failed (ms). Each attempt takes a checkpoint. */
const RETRY_MS = 30_000;
/** The pause while a replica cannot take a checkpoint (ms). */
const BUSY_MS = 1_000;

/** Lets running parents delete what has left them, at the pace of background work. */
export class LeftoverDeletion {
  readonly #context: SplitContext;
  readonly #failures = new WeakMap<Group, { readonly error: FlotillaError; readonly retryAtMs: number }>();

  constructor(context: SplitContext) {
    this.#context = context;
  }

  /** The replicas whose last attempt has failed. */
  failures(): SplitFailure[] {
    return [...this.#context.groups.set.all()].flatMap((group) => {
      const error = this.#failures.get(group)?.error;
      return error === undefined ? [] : [{ group: group.id, error }];
    });
  }

  isDue(group: Group): boolean {
    return this.#context.runtime.now() >= (this.#failures.get(group)?.retryAtMs ?? -Infinity);
  }

  /** Rejects only when the node stops. */
  async run(group: Group, forks: DiskForks): Promise<void> {
    const { runtime, stopping, onEvent } = this.#context;
    try {
      await forks.deleteLeftovers(this.#deletionIn(group));
      this.#failures.delete(group);
    } catch (thrown) {
      const error = toFlotillaError(thrown);
      // A replica that stops, or gets a snapshot, begins anew by itself.
      if (stopping.aborted || group.state !== 'running' || error.code === 'NotReady')
        return await delay(runtime, BUSY_MS, stopping);
      this.#failures.set(group, { error, retryAtMs: runtime.now() + RETRY_MS });
      onEvent({ name: 'split.deferred', group: group.id, error: error.message });
    }
  }

  #deletionIn(group: Group): Deletion {
    const { firstSnapshots, stopping } = this.#context;
    const { disk, pace } = firstSnapshots;
    const checked = <T>(work: () => T): T => {
      const refusal = group.refusal();
      if (refusal !== undefined) throw refusal;
      if (group.delivery.isInstalling) throw notReady('a snapshot is being installed');
      return work();
    };
    return {
      index: group.appliedIndex,
      checkpoint: () => disk.checkpoint(group),
      async step<T>(work: () => T | Promise<T>): Promise<T> {
        const endStep = pace.begin();
        // An engine may delete from its disk at once, which would tear a snapshot that is being read.
        // The next checkpoint may be that of a stop, which must not wait for a call that hangs.
        const result = await disk.betweenCheckpoints(group.id, () =>
          abortable(stopping, () => group.turns.alone(() => checked(work))),
        );
        await endStep();
        return result;
      },
    };
  }
}
