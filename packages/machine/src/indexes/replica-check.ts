import { vshardOfKey } from '@flotilla/routing';
import type { MachineCode } from '../instance/machine-code.js';
import { FAILS } from './edition-choice.js';
import { type Example, exampleOf, storedResultOf } from './examples.js';
import { IndexBuilds } from './index-builds.js';
import type { KeeperParts } from './index-keeper.js';
import type { Walk } from './instance-walks.js';
import type { MachineEditions } from './machine-editions.js';

/** A function that depends on more than the state would raise doubts without end. */
const DOUBTS_MAX = 4;

/**
 * Compares this member's index functions with all instances in the groups that it only follows, once after its start.
 * The examples by which it chose its editions may have missed a difference, and a leader checks only its own code.
 */
export class ReplicaCheck {
  readonly #parts: KeeperParts;
  readonly #begun = new Set<string>();

  constructor(parts: KeeperParts) {
    this.#parts = parts;
  }

  /** Call it periodically. */
  tick(): void {
    for (const machine of this.#parts.machines.names) {
      const editions = this.#begun.has(machine) ? undefined : this.#parts.editions.of(machine);
      if (editions?.isInUse !== true || !editions.isSettled) continue;
      this.#begun.add(machine);
      void this.#checkAll(machine, editions);
    }
  }

  async #checkAll(machine: string, editions: MachineEditions): Promise<void> {
    const { groups, leadership } = this.#parts;
    let doubts = 0;
    for (const group of Array.from(groups.groups())) {
      const store = groups.machine(group)?.store;
      if (store === undefined || leadership.leads(group)) continue;
      try {
        for (
          let found;
          doubts < DOUBTS_MAX && (found = await this.#firstDifference({ group, store, machine }, editions));
        ) {
          doubts++;
          await editions.doubt(found);
        }
      } catch {
        // The replica has left, or a member did not answer. The next tick of the editions compares again.
      }
    }
  }

  async #firstDifference(walk: Walk, editions: MachineEditions): Promise<Example | undefined> {
    const { store, machine } = walk;
    const code = this.#parts.machines.codeOf(machine) as MachineCode;
    const builds = new IndexBuilds(store, machine);
    const isUndeclared = (index: string): boolean =>
      code.newestIndexes.some(({ name, declared }) => name === index && declared === undefined);
    const ownPlaces = () =>
      editions.plan.places.filter(({ holders, index }) => holders === undefined && isUndeclared(index));
    let found: Example | undefined;
    const isOver = (): boolean => found !== undefined || ownPlaces().length === 0;
    await this.#parts.instanceWalks.visitAll({ ...walk, isOver, mayFollow: true }, (instance) => {
      const { address, state, entries } = instance;
      const places = ownPlaces().filter((place) => builds.isBuilt(place, vshardOfKey(address.key)));
      if (places.length === 0 || state.current.version > code.version) return undefined;
      const { values } = code.indexValuesOf(code.version, state);
      if (places.some((place) => (values.get(place.index)?.join('\n') ?? FAILS) !== storedResultOf(entries, place)))
        found ??= exampleOf(store, instance);
      return undefined;
    });
    return found;
  }
}
