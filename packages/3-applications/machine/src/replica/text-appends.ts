import type { ClusterNode } from '@flotilla/cluster';
import { FeatureLevel } from '@flotilla/protocol/internal';
import { BoundedCache, type Runtime } from '@flotilla/runtime/internal';
import type { InstanceAddress } from '../instance/instance-address.js';

/** For how long an instance is stored in the old way after an old client has asked for it (ms). */
const PAUSE_MS = 600_000;
const PAUSED_MAX = 10_000;

/**
 * Decides whether the patches of an instance may append to strings. A client before release 0.8 must ask for the whole
 * of such a state at each change, so an instance that it reads goes back to the patches that it knows.
 */
export class TextAppends {
  readonly #node: ClusterNode;
  readonly #runtime: Runtime;
  readonly #isOn: boolean;
  /** The end of each pause, by the stored key of the instance. */
  readonly #pausedUntil = new BoundedCache<string, number>(PAUSED_MAX);

  constructor(node: ClusterNode, runtime: Runtime, isOn: boolean) {
    this.#node = node;
    this.#runtime = runtime;
    this.#isOn = isOn;
  }

  areAllowed({ stored }: InstanceAddress): boolean {
    const until = this.#pausedUntil.get(stored);
    const isPaused = until !== undefined && until > this.#runtime.now();
    return this.#isOn && !isPaused && this.#node.mayUse(FeatureLevel.streamedText);
  }

  pause({ stored }: InstanceAddress): void {
    this.#pausedUntil.set(stored, this.#runtime.now() + PAUSE_MS);
  }
}
