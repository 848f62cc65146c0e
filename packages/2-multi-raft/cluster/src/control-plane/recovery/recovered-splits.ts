import { lineageOf, offspringOf, type RoutingTable, withChild, withSplitRouted } from '@flotilla/routing/internal';
import { applyAtOnce } from '../../host/group/machine-checks.js';
import { knowsSplits, type SplittingMachine } from '../../host/split/group-splits.js';
import { encodeSplitCommand } from '../../host/split/split-command.js';
import type { PinnedSnapshot, StateMachine } from '../../host/state-machine.js';
import type { LogPosition } from '../metadata/apply-metadata.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { diskForksOf } from '../split/disk-forks.js';

/**
 * Finishes all splits on a stopped node. Its replica of a parent may be behind or ahead of what it knows from group 0,
 * so each learns the splits of the other. Groups must be visited in ascending order: parents before children.
 */
export class RecoveredSplits {
  #routing: RoutingTable;
  /** First states, by child. */
  readonly #forks = new Map<number, { readonly parent: StateMachine; readonly held: PinnedSnapshot }>();

  constructor({ routing, splits }: MetadataState) {
    this.#routing = splits.reduce(withSplitRouted, routing);
  }

  /** The routing with all splits that were found so far. */
  get routing(): RoutingTable {
    return this.#routing;
  }

  /**
   * Restores a child from the state that its parent held. Resolves to false if the parent held none.
   *
   * @param checkpoint See `CopyTarget`
   */
  async restore(child: number, machine: StateMachine, checkpoint?: () => Promise<void>): Promise<boolean> {
    const fork = this.#forks.get(child);
    if (fork === undefined) return false;
    const held = fork.held.read();
    await (diskForksOf(fork.parent)?.fill(child, machine, held, checkpoint) ?? machine.restore(held));
    return true;
  }

  /** Whether a later group may need the files of an earlier one. */
  get holdsForks(): boolean {
    return this.#forks.size > 0;
  }

  /** Makes a replayed group and the routing agree. `position` is after the end of the group's log. */
  finish(group: number, machine: StateMachine, position: LogPosition): void {
    this.#forks.get(group)?.held.release();
    this.#forks.delete(group);
    if (!knowsSplits(machine)) return;
    this.#takeFork(machine, position);
    for (const split of machine.splits.splits) {
      if (this.#routing.groups.has(split.child)) continue;
      this.#routing = withSplitRouted(withChild(this.#routing, group, split.child), split);
    }
    const routing = this.#routing;
    for (const child of offspringOf(routing, group)) {
      const vshards = routing.vshards.flatMap((owner, at) => (lineageOf(routing, owner).includes(child) ? [at] : []));
      const keyspaces = routing.keyspaces?.find((move) => move.child === child);
      const split = { child, vshards, ...(keyspaces && { keyspaces }) };
      applyAtOnce(machine, [{ ...position, data: encodeSplitCommand({ kind: 'fork', split }) }]);
      this.#takeFork(machine, position);
    }
  }

  #takeFork(machine: SplittingMachine, position: LogPosition): void {
    const fork = machine.heldFork;
    if (fork === undefined) return;
    this.#forks.set(fork.child, { parent: machine, held: fork.pin() });
    applyAtOnce(machine, [{ ...position, data: encodeSplitCommand({ kind: 'release', child: fork.child }) }]);
  }
}
