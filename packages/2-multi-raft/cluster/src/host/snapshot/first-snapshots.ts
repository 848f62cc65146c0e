import type { SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import type { GroupSpec } from '../group-set/group-set.js';
import type { Group } from '../group/group.js';
import type { ForkedState } from '../state-machine.js';
import type { BackgroundPace } from './background-pace.js';
import type { DiskStates } from './disk-states.js';
import { openReplica, restoreReplica } from './restored-replica.js';
import type { Snapshots } from './snapshots.js';

/** The state with which a group starts. All its founders have the same. */
export interface FirstSnapshot {
  readonly mark: SnapshotMark;
  readonly state: ForkedState;
}

const NO_DATA = new Uint8Array(0);

/** Whether a replica runs, and has neither an entry nor a snapshot. It has promised nothing but its vote. */
export function isEmpty({ state, raw }: Group): boolean {
  return state === 'running' && raw.lastIndex === 0;
}

/** The steps that give a new replica its first state. */
export interface FoundingSteps extends Pick<FirstSnapshots, 'fill' | 'open'> {
  write(group: number, first: FirstSnapshot): Promise<StoredSnapshot | undefined>;
}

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

  /** The pace of a copy that no call waits for. */
  get pace(): BackgroundPace {
    return this.#snapshots.files.paces.background;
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

  /**
   * Gives an empty replica its first snapshot; does nothing to any other. The replica keeps its term and vote, and
   * stays as it is if the write fails. The caller releases the state.
   */
  async fill(spec: GroupSpec, { mark, state }: FirstSnapshot): Promise<void> {
    this.#checkRunning();
    const { files, context } = this.#snapshots;
    const { set, keptVotes } = context.groups;
    // A leader's snapshot waits for this turn, and an empty log takes no entries before one.
    const stored = await files.exclusive.run(spec.group, async () => {
      const replica = set.get(spec.group);
      if (replica === undefined || !isEmpty(replica)) return undefined;
      await files.removeAll(spec.group);
      const written = await files.write(spec.group, mark, state, 'urgent');
      if (!isEmpty(replica)) return undefined;
      keptVotes?.keep(spec.group, replica.log.hardState);
      set.close(spec.group);
      return written;
    });
    if (stored !== undefined) await this.open(spec, stored, state);
  }

  /**
   * Fills the state machine, makes the mark durable in the log, and opens the replica.
   *
   * @param stored Holds `state`. Undefined if the first state is a checkpoint in the replica's folder
   */
  async open(spec: GroupSpec, stored: StoredSnapshot | undefined, state?: ForkedState): Promise<void> {
    const { appends, groups, loop } = this.#snapshots.context;
    this.#checkRunning();
    const machine = groups.newStateMachine(spec.group);
    const replica = await restoreReplica(
      this.#snapshots,
      spec,
      machine,
      groups.keptVotes?.logOf(spec.group),
      stored,
      state,
    );
    this.#checkRunning();
    if (replica.plan?.restoreFrom !== undefined) {
      const snapshot = { ...replica.plan.restoreFrom, data: NO_DATA };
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
