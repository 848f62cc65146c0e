import type { SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import type { GroupSpec } from '../group-set/group-set.js';
import type { ForkedState } from '../state-machine.js';
import type { DiskStates } from './disk-states.js';
import { openReplica, restoreReplica } from './restored-replica.js';
import type { Snapshots } from './snapshots.js';

/** The state with which a group starts. All its founders have the same. */
export interface FirstSnapshot {
  readonly mark: SnapshotMark;
  readonly state: ForkedState;
}

const NO_DATA = new Uint8Array(0);

/** Starts a group from a snapshot while the loop runs, by the same steps as a restart. */
export class FirstSnapshots {
  readonly #snapshots: Snapshots;

  constructor(snapshots: Snapshots) {
    this.#snapshots = snapshots;
  }

  /** The machines on disk, for a caller that builds a first state in one. */
  get disk(): DiskStates {
    return this.#snapshots.disk;
  }

  /** Prepares a first state in the background: repeats a short step until it returns false. */
  prepare(step: () => boolean): Promise<void> {
    return this.#snapshots.files.inBackground(step);
  }

  /**
   * Writes the only snapshot of a group that is not open, and resolves when it is durable. The caller releases the
   * state.
   */
  async write(group: number, { mark, state }: FirstSnapshot): Promise<StoredSnapshot> {
    this.#checkRunning();
    const { files } = this.#snapshots;
    return files.exclusive.run(group, async () => {
      await files.removeAll(group);
      return files.write(group, mark, state, 'urgent');
    });
  }

  /**
   * Writes a snapshot beyond the log of a closed replica. Once it is durable it replaces the log, also at a restart.
   * The caller releases the state.
   */
  async writeBeyondLog(group: number, { mark, state }: FirstSnapshot): Promise<StoredSnapshot> {
    this.#checkRunning();
    const { files } = this.#snapshots;
    this.#snapshots.abortTransfers(group);
    return files.exclusive.run(group, () => files.write(group, mark, state, 'urgent'));
  }

  /** Fills the state machine, makes the mark durable in the log, and opens the replica. `stored` holds `state`. */
  async open(spec: GroupSpec, stored: StoredSnapshot, state?: ForkedState): Promise<void> {
    const { appends, groups, loop } = this.#snapshots.context;
    this.#checkRunning();
    const replica = await restoreReplica(this.#snapshots, spec, groups.keptVotes?.logOf(spec.group), stored, state);
    this.#checkRunning();
    if (replica.plan !== undefined) {
      const snapshot = { ...stored, data: NO_DATA };
      appends.add(spec.group, { snapshot, hardState: replica.plan.hardState, entries: [], responses: [] });
      const durable = appends.untilDurable();
      loop.wake();
      await durable;
      this.#checkRunning();
    }
    openReplica(this.#snapshots, replica);
  }

  #checkRunning(): void {
    const refusal = this.#snapshots.context.loop.refusal();
    if (refusal !== undefined) throw refusal;
  }
}
