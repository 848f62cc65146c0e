import type { ClusterNode, Peers } from '@flotilla/cluster/internal';
import { reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { growthRefusal } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';
import type { Leadership } from '../leader/leadership.js';
import type { Proposer } from '../leader/proposer.js';
import type { MachineTable } from '../replica/machine-table.js';
import type { MemberCode } from '../replica/member-code.js';
import type { EntryLists } from './entry-lists.js';
import { type BuildSpec, IndexBuilder } from './index-builder.js';
import { IndexBuilds } from './index-builds.js';
import type { IndexVersions } from './index-versions.js';
import { type IndexFailurePrinter, publicReasonOf } from './index-failure.js';
import type { IndexPlan } from './index-plan.js';
import { type InstanceWalks, vshardsByGroup } from './instance-walks.js';
import type { MemberIndexes } from './member-indexes.js';

/** The builds that a member runs at a time. Most of their time goes into waiting for the log. */
const RUNNING_MAX = 16;
/** The pause between two looks at a group whose indexes were right (ms). */
const LOOK_MS = 1_000;
const AFTER_INTERRUPTION_MS = 250;
/** The pause after a function has failed for an instance, or the quota was low (ms). An operator may mend that. */
const AFTER_FAILURE_MS = 10_000;

/** A changed index replaces its entries up to this share of the quota. It has no searches until then. */
const REPLACING_UNTIL = 0.9;

/** What a leader knows about the indexes of one machine in one store. */
export interface Progress {
  /** The code of the members for which this one has checked all instances. */
  checkedFor?: string;
  /** The store's revision when all was right. */
  revision?: number;
  /** That of the last look. */
  plan?: IndexPlan;
  nextLookAt: number;
  builder?: IndexBuilder | undefined;
  /** By the name of the location. `lasts`: an operator must act. */
  obstacles: ReadonlyMap<string, { readonly reason: string; readonly lasts: boolean }>;
}

export interface KeeperParts {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly machines: MachineTable;
  readonly members: MemberCode;
  readonly leadership: Leadership;
  readonly memberIndexes: MemberIndexes;
  readonly instanceWalks: InstanceWalks;
  readonly indexVersions: IndexVersions;
  readonly lists: EntryLists;
  readonly indexFailures: IndexFailurePrinter;
  /** @throws {FlotillaError} NotReady while the group may not log changes */
  readonly proposerFor: (group: number) => Proposer;
}

/** Starts the builds of indexes in the groups that this member leads. */
export class IndexKeeper {
  readonly #parts: KeeperParts;
  readonly #progress = new WeakMap<KvStore, Map<string, Progress>>();
  #running = 0;
  #isStopped = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
  }

  /** Call it several times a second. */
  check(): void {
    const { groups, machines } = this.#parts;
    for (const group of groups.groups()) {
      const store = groups.machine(group)?.store;
      if (store !== undefined) for (const machine of machines.names) this.#look(group, store, machine);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  progressOf(store: KvStore, machine: string): Progress {
    const all = this.#progress.get(store) ?? new Map<string, Progress>();
    const progress = all.get(machine) ?? { nextLookAt: 0, obstacles: new Map() };
    this.#progress.set(store, all.set(machine, progress));
    return progress;
  }

  #look(group: number, store: KvStore, machine: string): void {
    const { node, runtime, machines, members, leadership, indexVersions } = this.#parts;
    const progress = this.progressOf(store, machine);
    const code = machines.codeOf(machine);
    const version = members.knownVersion(machine);
    const plan = indexVersions.of(machine).plan;
    const isDue = runtime.now() >= progress.nextLookAt || (plan !== progress.plan && progress.nextLookAt < Infinity);
    if (this.#isStopped || this.#running >= RUNNING_MAX || !isDue || code?.indexes(version) === undefined) return;
    const checkedFor = this.#codeOfMembers(machine, version, plan);
    const isChecked = progress.checkedFor === checkedFor;
    if (isChecked && progress.revision === store.revision) return;
    progress.plan = plan;
    if (plan.locations.length === 0 && !new IndexBuilds(store, machine).hasAny)
      return this.#rest(progress, store, checkedFor);
    const vshards = leadership.leads(group) ? vshardsByGroup(node.routing()).get(group) : undefined;
    if (vshards === undefined) return;
    const spec = { group, store, machine, code, version, plan, vshards };
    if (isChecked && IndexBuilder.unfinished(spec).length === 0) return this.#rest(progress, store, checkedFor);
    void indexVersions.of(machine).whenSettled();
    if (indexVersions.of(machine).isSettled) void this.#build(spec, progress, isChecked);
  }

  /** Changes with each start of a member, since that one may have led a group with other code before. */
  #codeOfMembers(machine: string, version: number, { signatures }: IndexPlan): string {
    return `${version} ${this.#parts.members.starts} ${signatures} ${this.#parts.indexVersions.of(machine).suspicion}`;
  }

  #rest(progress: Progress, { revision }: KvStore, checkedFor: string): void {
    Object.assign(progress, {
      revision,
      checkedFor,
      nextLookAt: this.#parts.runtime.now() + LOOK_MS,
      obstacles: new Map(),
    });
  }

  async #build(spec: BuildSpec, progress: Progress, isChecked: boolean): Promise<void> {
    const { node, runtime } = this.#parts;
    const checkedFor = this.#codeOfMembers(spec.machine, spec.version, spec.plan);
    let pauseMs: number;
    progress.nextLookAt = Infinity;
    this.#running++;
    try {
      // A new leader may still be replaying its log.
      await node.readIndex(spec.group);
      const builder = (progress.builder = this.#builderOf(spec));
      await builder.run(isChecked);
      progress.checkedFor = checkedFor;
      progress.obstacles = this.#obstaclesOf(spec.machine, builder);
      pauseMs = builder.gaps.size > 0 ? AFTER_FAILURE_MS : AFTER_INTERRUPTION_MS;
    } catch (error) {
      const failure = toFlotillaError(error);
      const reason = failure.code === 'NotReady' ? reasonOf(failure) : `its build has met ${failure.code}`;
      const lasts = failure.code === 'QuotaExceeded';
      progress.obstacles = new Map(spec.plan.locations.map(({ name }) => [name, { reason, lasts }]));
      pauseMs = lasts ? AFTER_FAILURE_MS : AFTER_INTERRUPTION_MS;
    }
    progress.builder = undefined;
    progress.nextLookAt = runtime.now() + pauseMs;
    if (--this.#running === 0) this.check();
  }

  #builderOf(spec: BuildSpec): IndexBuilder {
    const { runtime, groups, instanceWalks, lists, indexVersions, proposerFor } = this.#parts;
    const { group, machine, plan } = spec;
    return new IndexBuilder(spec, {
      walks: instanceWalks,
      lists,
      proposer: proposerFor(group),
      id: 2 + Math.floor(runtime.random() * 2 ** 48),
      isCurrent: () => indexVersions.of(machine).plan === plan,
      hasRoom: (entries) =>
        growthRefusal(groups.quota, group, false) === undefined &&
        (groups.quota.state === 'room' ||
          entries === 'missing' ||
          (entries === 'replacing' && groups.quota.uses.every(({ used, limit }) => used < REPLACING_UNTIL * limit))),
      doubt: (example) => indexVersions.of(machine).doubt(example),
    });
  }

  #obstaclesOf(machine: string, { gaps }: IndexBuilder): Progress['obstacles'] {
    const { node, indexFailures } = this.#parts;
    return new Map(
      Array.from(gaps, ([{ name, index }, gap]) => {
        if ('reason' in gap) return [name, { reason: gap.reason, lasts: true }];
        indexFailures.print(machine, { ...gap, index });
        return [name, { reason: publicReasonOf({ ...gap, index }, node.nodeId), lasts: true }];
      }),
    );
  }
}
