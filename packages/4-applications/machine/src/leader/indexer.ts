import type { ClusterNode } from '@flotilla/cluster';
import type { KvGroups } from '@flotilla/kv';
import { growthRefusal } from '@flotilla/kv/internal/endpoint';
import type { Steps } from '@flotilla/machine-format/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { EntryLists, Indexed } from '../indexes/entry-lists.js';
import { storedResultOf } from '../indexes/examples.js';
import { IndexBuilds } from '../indexes/index-builds.js';
import type { IndexVersions } from '../indexes/index-versions.js';
import { type IndexPlan, type PlannedLocation, signaturesOf } from '../indexes/index-plan.js';
import { PATCH_BYTES_MAX, type PendingChanges } from '../instance/pending-changes.js';
import type { MachineTable } from '../replica/machine-table.js';
import type { Pipeline } from './pipelines.js';

export interface IndexerParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly machines: MachineTable;
  readonly indexVersions: IndexVersions;
  readonly lists: EntryLists;
}

/**
 * Gives the changes of an entry the list of index entries for their new state. It fails nothing: a location whose
 * entries cannot be had loses its mark in this vShard, and is built again.
 *
 * @param ofBuild The plan of the build that makes this change
 */
export function* index(
  parts: IndexerParts,
  group: number,
  pipeline: Pipeline,
  changes: PendingChanges,
  ofBuild?: IndexPlan,
): Steps {
  const { address, state, store } = pipeline;
  const { machine } = address;
  const code = parts.machines.codeOf(machine);
  const isBuilding = ofBuild !== undefined && changes.keepsIndexes && state.head.id !== 0;
  if (!(changes.needsIndexing || isBuilding) || code === undefined) return;
  const indexVersions = parts.indexVersions.of(machine);
  const isNeeded = indexVersions.isInUse || new IndexBuilds(store, machine).hasBuild(vshardOfKey(address.key));
  const settling = isNeeded ? indexVersions.whenSettled() : undefined;
  if (settling !== undefined) yield settling;
  const plan = ofBuild ?? indexVersions.plan;
  const asked = parts.lists.listOf({
    machine,
    code,
    plan,
    state,
    values: changes.values,
    spareBytes: Math.max(0, PATCH_BYTES_MAX - changes.bytes),
    isPaused:
      ofBuild === undefined && plan.locations.length > 0 ? pausedLocations(parts, group, pipeline, changes) : undefined,
  });
  const set = (indexed: Indexed): void => changes.setEntries(keepingMarksOfImport(indexed, plan, pipeline));
  if (asked instanceof Promise) yield asked.then(set);
  else set(asked);
}

/** Searches go on without an imported instance for which an index throws, also when that instance is written. */
function keepingMarksOfImport(indexed: Indexed, { locations }: IndexPlan, { store, address }: Pipeline): Indexed {
  if (indexed.gaps.size === 0) return indexed;
  const builds = new IndexBuilds(store, address.machine);
  const kept = locations.filter((location) => {
    const gap = indexed.gaps.get(location);
    return gap === undefined || ('error' in gap && builds.mayLackImported(location, vshardOfKey(address.key)));
  });
  return { ...indexed, signatures: signaturesOf(kept) };
}

/** An index that is not built takes none of the room that the application needs. */
function pausedLocations(
  { groups: { quota } }: IndexerParts,
  group: number,
  { store, address }: Pipeline,
  changes: PendingChanges,
): ((location: PlannedLocation) => boolean) | undefined {
  const isFull = growthRefusal(quota, group, false) !== undefined;
  if (!isFull && quota.state === 'room') return undefined;
  const builds = new IndexBuilds(store, address.machine);
  return (location) =>
    !builds.isBuilt(location, vshardOfKey(address.key)) &&
    (isFull || storedResultOf(changes.storedEntries, location) === '');
}
