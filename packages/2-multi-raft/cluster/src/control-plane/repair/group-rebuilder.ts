import { notReady, toFlotillaError } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { isOnDisk } from '../../host/group/machine-checks.js';
import type { FirstSnapshots } from '../../host/snapshot/first-snapshots.js';
import { onlyVoters } from '../../host/snapshot/staged-snapshot.js';
import type { StateMachine } from '../../host/state-machine.js';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { GroupRepair, MetadataState } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import type { ReplicaKeeper } from '../placement/replica-keeper.js';
import { RecoveredSplits } from '../recovery/recovered-splits.js';
import { diskForksOf, NO_STATE } from '../split/disk-forks.js';
import { unappliedCommands } from './replica-survey.js';

/** Options for a `GroupRebuilder`. */
export interface GroupRebuilderOptions extends ControlContext {
  readonly replicas: ReplicaKeeper;
  readonly firstSnapshots: FirstSnapshots;
}

/** Wait before a step is retried (ms). */
const RETRY_MS = 1_000;
/** Polling interval while waiting for an election or for group 0 (ms). */
const POLL_MS = 20;

/**
 * Carries out the repairs for which group 0 chose this node:
 *
 * 1. It closes the replica, and applies the whole log: the lost majority may have acknowledged any entry of it.
 * 2. It writes the state as a snapshot far beyond the log, with itself as the only voter.
 * 3. It opens the replica from that snapshot, and has group 0 end the repair.
 *
 * Only step 2 changes the disk, and atomically. After a crash the node has the old replica and starts again, or has the
 * new one and only reports it.
 */
export class GroupRebuilder {
  readonly #options: GroupRebuilderOptions;

  constructor(options: GroupRebuilderOptions) {
    this.#options = options;
  }

  reconcile(pass: Pass): void {
    const { metadata, groups } = this.#options;
    // Ascending, so parents come before their children.
    const own = metadata.state.repairs
      .filter(({ node }) => node === groups.nodeId)
      .toSorted((a, b) => a.group - b.group);
    if (own.length > 0) pass.start('repair', () => this.#repair(own));
  }

  /** Retries each step by itself, because the rebuilt states exist only in memory. Rejects only when the node stops. */
  async #repair(repairs: readonly GroupRepair[]): Promise<void> {
    const { metadata, groups, runtime, stopping, onEvent } = this.#options;
    const due = repairs.filter(({ group, index }) => (groups.set.get(group)?.log.lastIndex() ?? 0) < index);
    const rebuilt = await this.#rebuild(due, metadata.state);
    // Children first: until a child is on the disk, the old replica of its parent may have the only copy of it.
    for (let next = rebuilt.pop(); next !== undefined; next = rebuilt.pop()) await this.#reopen(...next);
    let reported = 0;
    for (const { group, index } of repairs) {
      await this.#retried(group, async () => {
        await this.#untilLed(group, index);
        reported = (await metadata.propose({ kind: 'repair-end', group, index }, { signal: stopping })).index;
      });
      onEvent({ name: 'repair.ended', group });
    }
    while (metadata.state.index < reported) await delay(runtime, POLL_MS, stopping);
  }

  /** Builds the first states of the new histories in memory. Each agrees with the splits in the routing. */
  async #rebuild(repairs: readonly GroupRepair[], state: MetadataState): Promise<[GroupRepair, StateMachine][]> {
    const { runtime, onEvent } = this.#options;
    const splits = new RecoveredSplits({ ...state, splits: [] });
    const rebuilt: [GroupRepair, StateMachine][] = [];
    for (const repair of repairs) {
      const { group } = repair;
      onEvent({ name: 'repair.begun', group });
      const machine = await this.#retried(group, () => this.#survivingState(repair, splits));
      await this.#retried(group, async () => {
        splits.finish(group, machine, repair);
        machine.repaired?.(runtime.wallClock());
      });
      rebuilt.push([repair, machine]);
    }
    return rebuilt;
  }

  /** Closes the old replica, if there is one, and returns all that is left of the group. */
  async #survivingState({ group, source }: GroupRepair, splits: RecoveredSplits): Promise<StateMachine> {
    const { groups, firstSnapshots } = this.#options;
    if (source !== 'replica') {
      groups.set.close(group);
      const machine = groups.newStateMachine(group);
      if (isOnDisk(machine)) await firstSnapshots.disk.openEmpty(group, machine);
      const checkpoint = (): Promise<void> => firstSnapshots.disk.checkpointAt(group, NO_STATE);
      if (source === 'none' || (await splits.restore(group, machine, checkpoint))) return machine;
      throw notReady(`the parent of group ${group} does not hold its data`);
    }
    const replica = groups.set.get(group);
    if (replica?.state !== 'running') {
      throw notReady(`the replica of group ${group} does not run. Restart this server, or stop it and repair again`);
    }
    // The commands of a batch under way would be applied again below.
    await replica.turns.alone(() => {
      if (replica.delivery.isInstalling) throw notReady(`group ${group} is still installing a snapshot`);
      groups.set.close(group);
    });
    if (isOnDisk(replica.machine)) await firstSnapshots.disk.settled(group);
    for (const commands of unappliedCommands(replica)) await replica.machine.apply(commands);
    // A child may need its snapshot.
    if (diskForksOf(replica.machine) !== undefined) {
      const index = replica.log.lastIndex();
      const mark = { index, term: Number(replica.log.term(index)), confState: replica.confState };
      await firstSnapshots.disk.checkpointAt(group, mark);
    }
    return replica.machine;
  }

  async #reopen({ group, node, learners, index, term }: GroupRepair, machine: StateMachine): Promise<void> {
    const { metadata, groups, replicas, firstSnapshots } = this.#options;
    const mark = { index, term, confState: { ...onlyVoters([node]), learners } };
    const stored = await this.#retried(group, async () => {
      if (isOnDisk(machine)) await firstSnapshots.disk.checkpointAt(group, mark);
      const state = machine.snapshot();
      return firstSnapshots.writeBeyondLog(group, { mark, state }).finally(() => state.release());
    });
    const incarnation = metadata.state.routing.groups.get(group)?.incarnation ?? 0;
    const spec = { group, incarnation, founders: undefined };
    await this.#retried(group, async () => {
      await replicas.list(spec);
      await firstSnapshots.open(spec, stored);
      groups.set.get(group)?.elections.campaign();
    });
  }

  /** Waits until the group has a leader, or a later repair has replaced the one at `index`. */
  async #untilLed(group: number, index: number): Promise<void> {
    const { metadata, groups, runtime, stopping } = this.#options;
    while (groups.status(group).leader === undefined && repairOf(metadata.state, group)?.index === index) {
      await delay(runtime, POLL_MS, stopping);
    }
  }

  /** Repeats a step until it succeeds. Rejects only when the node stops. */
  async #retried<T>(group: number, step: () => Promise<T>): Promise<T> {
    const { runtime, stopping, onEvent } = this.#options;
    for (;;) {
      stopping.throwIfAborted();
      try {
        return await step();
      } catch (error) {
        if (!stopping.aborted) onEvent({ name: 'repair.deferred', group, error: toFlotillaError(error).message });
        await delay(runtime, RETRY_MS, stopping);
      }
    }
  }
}
