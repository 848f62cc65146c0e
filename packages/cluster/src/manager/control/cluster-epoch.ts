import { toFlotillaError } from '@flotilla/errors';
import type { EpochMark } from '../../host/peers/peer-network.js';
import type { ClusterEventListener } from '../events/cluster-event.js';

/** Options for `ClusterEpoch`. */
export interface ClusterEpochOptions {
  /** The mark that the catalog held. */
  readonly initial: number;
  /** Makes a mark durable. Marks may be skipped where a later one follows at once. */
  readonly save: (epoch: number) => Promise<void>;
  readonly onEvent: ClusterEventListener;
}

/**
 * The highest cluster epoch that this node has seen. It only grows, travels in hellos and batches, and is saved in the
 * catalog. A mark counts even if its save failed: it is a fence, not a promise.
 */
export class ClusterEpoch implements EpochMark {
  #current: number;
  #saved: number;
  #saving = false;
  readonly #options: ClusterEpochOptions;

  constructor(options: ClusterEpochOptions) {
    this.#current = options.initial;
    this.#saved = options.initial;
    this.#options = options;
  }

  current(): number {
    return this.#current;
  }

  observe(epoch: number): void {
    if (epoch <= this.#current) return;
    this.#current = epoch;
    if (!this.#saving) void this.#save();
  }

  async #save(): Promise<void> {
    this.#saving = true;
    while (this.#saved < this.#current) {
      const epoch = this.#current;
      try {
        await this.#options.save(epoch);
      } catch (error) {
        this.#options.onEvent({ name: 'epoch.persist_failed', epoch, error: toFlotillaError(error).message });
      }
      this.#saved = epoch;
    }
    this.#saving = false;
  }
}
