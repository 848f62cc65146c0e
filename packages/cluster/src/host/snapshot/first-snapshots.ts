import type { SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import type { GroupDriver, GroupSpec } from '../group-set/group-set.js';
import { type OpeningPlaces, openPrepared, prepareOpening } from '../raft-loop/group-opening.js';
import type { ForkedState } from '../state-machine.js';

/** The state with which a group starts. All its founders have the same. */
export interface FirstSnapshot {
  readonly mark: SnapshotMark;
  readonly state: ForkedState;
}

/** Options for `FirstSnapshots`. */
export interface FirstSnapshotsOptions extends OpeningPlaces {
  readonly loop: Pick<GroupDriver, 'refusal' | 'wake'>;
}

const NO_DATA = new Uint8Array(0);

/** Starts a group from a snapshot while the loop runs, by the same steps as a restart. */
export class FirstSnapshots {
  readonly #options: FirstSnapshotsOptions;

  constructor(options: FirstSnapshotsOptions) {
    this.#options = options;
  }

  /** Prepares a first state in the background: repeats a short step until it returns false. */
  prepare(step: () => boolean): Promise<void> {
    return this.#options.snapshots.inBackground(step);
  }

  /** Resolves when the snapshot is durable. The caller releases the state. */
  async write(group: number, { mark, state }: FirstSnapshot): Promise<StoredSnapshot> {
    this.#checkRunning();
    return this.#options.snapshots.replace(group, mark, state);
  }

  /**
   * Writes a snapshot beyond the log of a closed replica. Once it is durable it replaces the log, also at a restart.
   * The caller releases the state.
   */
  async writeBeyondLog(group: number, { mark, state }: FirstSnapshot): Promise<StoredSnapshot> {
    this.#checkRunning();
    return this.#options.snapshots.add(group, mark, state);
  }

  /** Fills the state machine, makes the mark durable in the log, and opens the replica. `stored` holds `state`. */
  async open(spec: GroupSpec, stored: StoredSnapshot, state?: ForkedState): Promise<void> {
    const { appends, groups, loop } = this.#options;
    this.#checkRunning();
    const opening = await prepareOpening(spec, groups.keptVotes?.logOf(spec.group), stored, this.#options, state);
    this.#checkRunning();
    if (opening.plan !== undefined) {
      const snapshot = { ...stored, data: NO_DATA };
      appends.add(spec.group, { snapshot, hardState: opening.plan.hardState, entries: [], responses: [] });
      const durable = appends.untilDurable();
      loop.wake();
      await durable;
      this.#checkRunning();
    }
    openPrepared(opening, this.#options);
    if (opening.plan !== undefined) this.#options.snapshots.inUse(stored);
  }

  #checkRunning(): void {
    const refusal = this.#options.loop.refusal();
    if (refusal !== undefined) throw refusal;
  }
}
