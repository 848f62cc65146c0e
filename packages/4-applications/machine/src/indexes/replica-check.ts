import type { KvStore } from '@flotilla/kv';
import { SMALL_BYTES_MAX, type Steps } from '@flotilla/machine-format/internal';
import { instancesPrefix, keyspacePrefix } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { MachineCode } from '../instance/machine-code.js';
import { headIn } from '../instance/stored-instance.js';
import type { CommittedStates } from '../replica/committed-states.js';
import type { JobQueues } from '../replica/job-queues.js';
import { resultOf } from './version-choice.js';
import { type Example, exampleOf, storedResultOf } from './examples.js';
import { IndexBuilds } from './index-builds.js';
import type { KeeperParts } from './index-keeper.js';
import type { PlannedLocation } from './index-plan.js';
import { loadInstance, type Visited } from './instance-walks.js';
import type { MachineIndexVersions } from './machine-index-versions.js';

/** A function that depends on more than the state would raise doubts without end. */
const DOUBTS_MAX = 8;
/** After a doubt, the members need a while to draw its consequences (ms). */
const AFTER_DOUBT_MS = 5_000;
/**
 * Of each tick's writes, it looks at this many instances, if they are small. While a member has a function with another
 * text, a difference is far more likely, and it looks at many more.
 */
const LATER_WRITES = { alike: 8, different: 512 };
/** The most versions of a store's history that it searches for them in one tick. */
const HISTORY_MAX = 8_192;

export interface CheckParts extends KeeperParts {
  readonly jobs: JobQueues;
  readonly committed: CommittedStates;
}

/**
 * Compares this member's index functions of one machine with what other leaders have written: with all instances once
 * after its start, and then with later writes. The examples for its versions may have missed a difference.
 */
export class ReplicaCheck {
  readonly #parts: CheckParts;
  readonly #machine: string;
  readonly #code: MachineCode;
  /** Up to where the history of each store has been looked at. */
  readonly #seen = new WeakMap<KvStore, { readonly position: number; readonly wasLeading: boolean }>();
  #hasBegun = false;
  #nextLookAt = 0;
  #doubts = 0;

  constructor(parts: CheckParts, machine: string) {
    this.#parts = parts;
    this.#machine = machine;
    this.#code = parts.machines.codeOf(machine) as MachineCode;
  }

  /** Call it several times a second. */
  tick(): void {
    const { runtime, jobs } = this.#parts;
    const indexVersions = this.#parts.indexVersions.of(this.#machine);
    if (this.#locationsIn(indexVersions).length === 0 || this.#doubts >= DOUBTS_MAX) return;
    if (!this.#hasBegun && indexVersions.isSettled) void this.#checkAll(indexVersions);
    if (runtime.now() < this.#nextLookAt) return;
    this.#nextLookAt = Infinity;
    jobs.add(`later writes ${this.#machine}`, this.#checkLaterWrites(indexVersions), () => (this.#nextLookAt = 0));
  }

  async #checkAll(indexVersions: MachineIndexVersions): Promise<void> {
    const { groups, leadership, instanceWalks } = this.#parts;
    this.#hasBegun = true;
    for (const group of Array.from(groups.groups())) {
      const store = groups.machine(group)?.store;
      if (store === undefined || leadership.leads(group)) continue;
      const found: Example[] = [];
      const walk = { group, store, machine: this.#machine, mayFollow: true, isOver: () => found.length > 0 };
      // If the replica leaves, others check its instances.
      await Promise.allSettled([
        instanceWalks.visitAll(walk, (instance) => {
          if (this.#differs(indexVersions, store, instance)) found.push(exampleOf(store, instance));
          return undefined;
        }),
      ]);
      if (found[0] !== undefined && this.#doubts < DOUBTS_MAX) await this.#doubt(indexVersions, found[0]);
    }
  }

  *#checkLaterWrites(indexVersions: MachineIndexVersions): Steps {
    const { groups, leadership, committed, runtime } = this.#parts;
    const areAlike = indexVersions.texts.length === this.#code.newestIndexes.length;
    const written = Array.from(groups.groups(), (group) => {
      const store = groups.machine(group)?.store;
      return store === undefined
        ? []
        : this.#headsWritten(store, leadership.leads(group)).map((head) => ({ store, head }));
    }).flat();
    const every = Math.ceil(written.length / (areAlike ? LATER_WRITES.alike : LATER_WRITES.different));
    for (const { store, head } of written.filter((_, at) => at % every === 0)) {
      if (areAlike && headIn(store, head).size > SMALL_BYTES_MAX) continue;
      const instance = yield* loadInstance(committed, store, head);
      if (instance !== undefined && this.#differs(indexVersions, store, instance)) {
        yield this.#doubt(indexVersions, exampleOf(store, instance));
        this.#nextLookAt = runtime.now() + AFTER_DOUBT_MS;
        return;
      }
      yield;
    }
    this.#nextLookAt = 0;
  }

  /** The heads that another leader may have written since the last call. */
  #headsWritten(store: KvStore, isLeading: boolean): string[] {
    const { history } = store;
    const { position = history.end, wasLeading = true } = this.#seen.get(store) ?? {};
    this.#seen.set(store, { position: history.end, wasLeading: isLeading });
    if (position === history.end || (wasLeading && isLeading)) return [];
    const prefix = keyspacePrefix(0) + instancesPrefix(this.#machine);
    const heads = new Set<string>();
    for (let at = Math.max(position, history.first, history.end - HISTORY_MAX); at < history.end; at++) {
      const version = history.at(at);
      if (version.key.startsWith(prefix) && version.key.endsWith('}') && !store.isForeign(version))
        heads.add(version.key);
    }
    return [...heads];
  }

  /** Never rejects: if a member does not answer, the next tick of the versions compares again. */
  #doubt(indexVersions: MachineIndexVersions, example: Example): Promise<unknown> {
    this.#doubts++;
    return Promise.allSettled([indexVersions.alarm(example)]);
  }

  /** A declared revision needs no check. */
  #locationsIn({ plan }: MachineIndexVersions): PlannedLocation[] {
    const isUndeclared = (index: string): boolean =>
      this.#code.newestIndexes.some(({ name, declared }) => name === index && declared === undefined);
    return plan.locations.filter(({ holders, index }) => holders === undefined && isUndeclared(index));
  }

  #differs(indexVersions: MachineIndexVersions, store: KvStore, { address, state, entries }: Visited): boolean {
    const code = this.#code;
    const builds = new IndexBuilds(store, this.#machine);
    const locations = this.#locationsIn(indexVersions).filter((location) =>
      builds.isRight(location, vshardOfKey(address.key)),
    );
    if (locations.length === 0 || state.head.id === 0 || state.current.version > code.version) return false;
    const values = code.indexValuesOf(code.version, state);
    return locations.some((location) => resultOf(values, location.index) !== storedResultOf(entries, location));
  }
}
