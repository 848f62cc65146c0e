import { equals, utf8Encode } from '@flotilla/bytes/internal';
import { notReady } from '@flotilla/errors/internal';
import { lacksEntries } from '@flotilla/kv/internal';
import { headKeyOf, tagOfVshard } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import { addressOf } from '../instance/instance-address.js';
import type { MachineCode } from '../instance/machine-code.js';
import { PATCH_BYTES_MAX } from '../instance/pending-changes.js';
import type { Proposer } from '../leader/proposer.js';
import { AWAITS_FIELD, checkNoPassingGap, type EntryLists, type Gap, type Indexed } from './entry-lists.js';
import { type Example, exampleOf, storedResultOf } from './examples.js';
import { type BuildStep, IndexBuilds } from './index-builds.js';
import { type IndexPlan, type PlannedLocation, signaturesOf } from './index-plan.js';
import type { InstanceWalks, Visited, Walk } from './instance-walks.js';

/** The indexes that one group should have for one machine. */
export interface BuildSpec extends Walk {
  readonly code: MachineCode;
  /** That in which commands run. */
  readonly version: number;
  readonly plan: IndexPlan;
  readonly vshards: readonly number[];
}

/** Entries are of a new index, take the place of others, or are missing from an index that is being searched. */
type EntriesUse = 'new' | 'replacing' | 'missing';

interface BuilderParts {
  readonly walks: InstanceWalks;
  readonly lists: EntryLists;
  readonly proposer: Proposer;
  /** Above 1, and that of no other build. */
  readonly id: number;
  /** Whether the plan of the spec is still that of the members. */
  readonly isCurrent: () => boolean;
  /** Whether the quota leaves room for more entries. */
  readonly hasRoom: (entries: EntriesUse) => boolean;
  /** See `MachineIndexVersions.doubt`. */
  readonly doubt: (example: Example) => Promise<void> | undefined;
}

/** A build pauses early, because the rest of the quota is for the application. */
const NO_ROOM: Gap = { reason: 'its build is paused, because the quota is nearly full' };

const NOT_MIGRATED: Gap = { reason: 'an instance cannot be migrated' };

/** One attempt to make the indexes of a group right. The log decides whether it counts: see `IndexBuilds`. */
export class IndexBuilder {
  /** For each location that cannot be completed, the first instance that it lacks. */
  readonly gaps: Map<PlannedLocation, Gap & { readonly key: string | undefined }> = new Map();
  /** The instances that the present walk has looked at, in vShards that lack a mark. */
  visited = 0;
  readonly #spec: BuildSpec;
  readonly #parts: BuilderParts;
  readonly #builds: IndexBuilds;
  /** The locations that each vShard lacks for a gap. */
  readonly #incomplete = new Map<number, Set<PlannedLocation>>();
  /** The names of the locations that count as built, although an instance has other entries than their code gives. */
  readonly #outdated = new Set<string>();
  #doubted: Example | undefined;

  constructor(spec: BuildSpec, parts: BuilderParts) {
    this.#spec = spec;
    this.#parts = parts;
    this.#builds = new IndexBuilds(spec.store, spec.machine);
  }

  /** The vShards in which the log says that there is something to build. */
  static unfinished({ store, machine, plan, vshards }: BuildSpec): readonly number[] {
    const builds = new IndexBuilds(store, machine);
    if (plan.locations.length === 0) return builds.hasAny ? vshards : [];
    return vshards.filter((vshard) => !builds.isFinished(vshard, plan.locations));
  }

  /**
   * Unless `isChecked`, what counts as built is checked too: other code may have written it. Searches go on until that
   * finds a difference.
   */
  async run(isChecked: boolean): Promise<void> {
    const { plan, vshards: all } = this.#spec;
    const unfinished = IndexBuilder.unfinished(this.#spec);
    if (unfinished.length === 0 && (plan.locations.length === 0 || (await this.#walk(all, false)))) return;
    let vshards = isChecked && unfinished.length > 0 ? unfinished : all;
    for (; ; vshards = all) {
      await this.#log({ isEnd: false, indexes: plan.locations, outdated: [...this.#outdated], vshards });
      if (await this.#walk(vshards, true)) break;
    }
    const ends = vshards.map((vshard) => ({ vshard, ...this.#endOf(vshard) }));
    const byResult = Map.groupBy(ends, ({ indexes, outdated }) => `${signaturesOf(indexes)} ${String(outdated)}`);
    for (const alike of byResult.values()) {
      const { indexes, outdated } = alike[0] as (typeof ends)[number];
      await this.#log({ isEnd: true, indexes, outdated, vshards: alike.map(({ vshard }) => vshard) });
    }
  }

  /** An imported instance that cannot be indexed must not stop searches. Its vShard keeps its marks and its note. */
  #endOf(vshard: number): Pick<BuildStep, 'indexes' | 'outdated'> {
    const incomplete = [...(this.#incomplete.get(vshard) ?? [])];
    const kept = incomplete.filter((location) => this.#builds.mayLackImported(location, vshard));
    const indexes = this.#spec.plan.locations.filter(
      (location) => kept.includes(location) || !incomplete.includes(location),
    );
    return { indexes, outdated: kept.map(({ name }) => name) };
  }

  /** Resolves to false as soon as one of the built locations turns out to be outdated. */
  async #walk(vshards: readonly number[], mayWrite: boolean): Promise<boolean> {
    const { walks, isCurrent, doubt } = this.#parts;
    this.visited = 0;
    this.#doubted = undefined;
    const isOver = (): boolean => this.#doubted !== undefined || !isCurrent();
    const only = vshards === this.#spec.vshards ? undefined : new Set(vshards);
    await walks.visitAll({ ...this.#spec, only, isOver }, (instance) => this.#visit(instance, mayWrite));
    const doubted = this.#doubted as Example | undefined;
    // The entries may be those of another member's code. They must then stay, and this member needs its own.
    if (doubted !== undefined) await doubt(doubted);
    if (!isCurrent()) throw notReady('the indexes of the members have changed');
    return doubted === undefined;
  }

  #visit(instance: Visited, mayWrite: boolean): Promise<void> | undefined {
    const { machine, code, plan, store, version } = this.#spec;
    const { state, address } = instance;
    if (lacksEntries(store, address.stored)) return this.#clear(instance);
    const vshard = vshardOfKey(address.key);
    const built = plan.locations.filter((location) => this.#builds.isRight(location, vshard));
    if (built.length < plan.locations.length) this.visited++;
    const indexed = this.#parts.lists.listOf({ machine, code, plan, state, spareBytes: PATCH_BYTES_MAX });
    const compare = (right: Indexed): Promise<void> | undefined => {
      checkNoPassingGap(right);
      const isSame = equals(right.list, instance.entries);
      for (const location of built) {
        const gap = right.gaps.get(location);
        // A state that cannot be sent says nothing against the entries that its command has written.
        if (gap !== undefined && location.holders !== undefined) return this.#keepAsItIs(instance, right, built);
        if (gap === undefined && (isSame || isSameIn(location, right.list, instance.entries))) continue;
        this.#outdated.add(location.name);
        this.#doubted ??= exampleOf(store, instance);
      }
      if (this.#doubted !== undefined) return undefined;
      const mustStore =
        isSame && right.list.length > 0 && this.#parts.hasRoom('new') && code.mayChangeUnstored(version, state);
      if (mustStore) return this.#write(instance, right, built);
      if (!mayWrite) return undefined;
      // A generated value is stored by the first write of the code that has it.
      const awaitsField = [...right.gaps].some(([{ holders }, gap]) => gap === AWAITS_FIELD && holders === undefined);
      if (!isSame || (awaitsField && (version === plan.version || code.needsStoring(version, state))))
        return this.#write(instance, right, built);
      this.#noteGaps(instance, right.gaps);
      return undefined;
    };
    return indexed instanceof Promise ? indexed.then(compare) : compare(indexed);
  }

  /** Without a list, the instance costs its vShard all marks. The next build then writes all of its entries. */
  async #clear({ address, state }: Visited): Promise<void> {
    const { group, store, plan } = this.#spec;
    await this.#parts.proposer.migrate(group, store, address, state.current.version, {
      ...plan,
      locations: [],
      signatures: '',
    });
  }

  /** A write would cost the vShard a location that it has, so it lacks the new ones instead. */
  #keepAsItIs(instance: Visited, { gaps }: Indexed, built: readonly PlannedLocation[]): undefined {
    const [gap] = gaps.values();
    const lacking = this.#spec.plan.locations.filter((location) => !built.includes(location));
    this.#noteGaps(instance, new Map(lacking.map((location) => [location, gaps.get(location) ?? (gap as Gap)])));
  }

  async #write(instance: Visited, { list, gaps }: Indexed, built: readonly PlannedLocation[]): Promise<void> {
    const { group, store, plan, version, code } = this.#spec;
    // An imported instance gets its entries for as long as a command would.
    const searched = plan.locations.filter((location) =>
      this.#builds.isBuilt(location, vshardOfKey(instance.address.key)),
    );
    // The walk goes on, since other instances may have entries to free.
    if (list.length > instance.entries.length && !this.#parts.hasRoom(useOf(plan, searched, instance.entries))) {
      const unbuilt = plan.locations.filter((location) => !built.includes(location));
      return this.#noteGaps(instance, new Map(unbuilt.map((location) => [location, NO_ROOM])));
    }
    if (!code.canMigrate(version, instance.state))
      return this.#noteGaps(
        instance,
        new Map(plan.locations.map((location) => [location, gaps.get(location) ?? NOT_MIGRATED])),
      );
    const written = await this.#parts.proposer.migrate(group, store, instance.address, version, plan);
    checkNoPassingGap(written);
    this.#noteGaps(instance, written.gaps);
  }

  #noteGaps({ address }: Visited, gaps: Indexed['gaps']): void {
    const vshard = vshardOfKey(address.key);
    for (const [location, gap] of gaps) {
      this.#incomplete.set(vshard, (this.#incomplete.get(vshard) ?? new Set()).add(location));
      if (!this.gaps.has(location)) this.gaps.set(location, { ...gap, key: address.userKey });
    }
  }

  #log(step: Omit<BuildStep, 'id'>): Promise<void> {
    const { group, machine } = this.#spec;
    const { proposer, id } = this.#parts;
    const address = addressOf(utf8Encode(headKeyOf(tagOfVshard(step.vshards[0] as number), machine)));
    return proposer.logBuildStep(group, address, { id, ...step });
  }
}

function isSameIn(location: PlannedLocation, one: Uint8Array, other: Uint8Array): boolean {
  return storedResultOf(one, location) === storedResultOf(other, location);
}

function useOf({ locations }: IndexPlan, searched: readonly PlannedLocation[], list: Uint8Array): EntriesUse {
  const others = locations.filter((location) => !searched.includes(location));
  if (others.length === 0) return 'missing';
  return others.every((location) => storedResultOf(list, location) !== '') ? 'replacing' : 'new';
}
