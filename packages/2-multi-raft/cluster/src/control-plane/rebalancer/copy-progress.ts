import { type GroupPlacement, METADATA_GROUP } from '@flotilla/routing';
import type { MetadataState } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { isSplitting } from '../metadata/split-changes.js';
import { mayLeave } from '../placement/placement-plan.js';
import type { CopyError, NodeLoad } from './node-load.js';

/** A copy gets another source after this long without progress, and has failed after twice as long (ms). */
const PATIENCE_MS = 60_000;
/** A state machine may work long without giving or taking a byte. Without an error, it gets the time for this pace. */
const UNSEEN_BYTES_PER_MS = 4_096;
/**
 * A restore shows no progress at all, and a burst of writes may outrun a replica. Both get this many times the
 * patience.
 */
const BUSY_PATIENCE = 5;
/** The patience doubles with each copy of the group that was given up, this many times at most. */
const DOUBLINGS_MAX = 5;
/** After this many transfers have begun anew, only one that gets further than all before it is progress. */
const RESTARTS_MAX = 3;
/** A group keeps the leader that it got for a copy for this long after that copy has ended (ms). */
const SOURCE_KEPT_MS = 600_000;

/** A replica that is behind, and does not catch up. */
export interface StuckCopy {
  readonly group: number;
  readonly node: number;
  /** When it last made progress. */
  readonly sinceMs: number;
  readonly error: string;
  /** Whether it has also used up the time for another source. */
  readonly hasFailed: boolean;
  /** Whether its last error was that of its source. */
  readonly isFaultOfSource: boolean;
}

/** The input of `CopyProgress.add`. */
export interface CopyFindings {
  readonly state: MetadataState;
  readonly loads: readonly NodeLoad[];
  readonly leaders: ReadonlyMap<number, number>;
  /** The bytes of each group. */
  readonly sizes: ReadonlyMap<number, number>;
}

/** A replica that is behind its leader. */
interface Copy {
  readonly group: number;
  readonly node: number;
  /** The leader's applied index when the replica was first found behind. */
  readonly goal: number;
  applied: number;
  fewestMissing: number;
  received: number;
  mostReceived: number;
  restarts: number;
  /** The most bytes that its source has written of the snapshot for it. */
  mostPrepared: number;
  advancedAtMs: number;
  /** When its present patience began. */
  waitsFromMs: number;
  phase: 'new' | 'behind' | 'stuck' | 'failed';
  error: string | undefined;
  isFaultOfSource: boolean;
}

/** What one sweep sees of a copy. */
interface Sighting {
  readonly copy: Copy;
  readonly leader: NodeLoad;
  readonly hasAdvanced: boolean;
  readonly isReceiving: boolean;
  readonly isApplying: boolean;
}

/**
 * Measures, from sweep to sweep, whether new replicas and voters that are behind catch up. Progress is more bytes of a
 * snapshot, at the source or at the target, or fewer missing entries than ever before.
 */
export class CopyProgress {
  /** By `group/node`. */
  #copies = new Map<string, Copy>();
  readonly #sources = new Map<number, { readonly leader: number; untilMs: number }>();

  /** Whether a replica has stayed behind, so that the next sweep should come soon. */
  get isWatching(): boolean {
    return [...this.#copies.values()].some(({ phase }) => phase !== 'new');
  }

  /** Whether a replica has stayed behind since an earlier sweep. It then makes progress, or is going to be stuck. */
  isBehind(group: number, node: number): boolean {
    return (this.#copies.get(`${group}/${node}`)?.phase ?? 'new') !== 'new';
  }

  /** The leader that a group should have, because a copy from its former leader was stuck. */
  get sources(): ReadonlyMap<number, number> {
    return new Map([...this.#sources].map(([group, { leader }]) => [group, leader]));
  }

  /** Takes the answers of a sweep. @param failuresOf How many copies of a group were given up lately */
  add(findings: CopyFindings, failuresOf: (group: number) => number, nowMs: number): StuckCopy[] {
    const replicas = new ReplicaReports(findings.loads);
    const before = this.#copies;
    this.#copies = new Map();
    const sightings = [...findings.state.targets.values()].flatMap((target) =>
      this.#sight(target, findings, replicas, before, nowMs),
    );
    // A node sends and receives only a few snapshots at a time.
    const busy = new Set(
      sightings.flatMap(({ copy, leader, isReceiving }) => (isReceiving ? [copy.node, leader.node] : [])),
    );
    for (const sighting of sightings) {
      const { copy, leader, isApplying } = sighting;
      const isFailing = noteError(copy, leader, findings.loads, nowMs);
      if (!isFailing && !isApplying && (busy.has(copy.node) || busy.has(leader.node))) copy.waitsFromMs = nowMs;
      // A custom `LoadProvider` need not report the snapshot that a source is taking.
      if (!isFailing && leader.receivedBytes === undefined && copy.received === 0) copy.waitsFromMs = nowMs;
      const unseenMs = isFailing ? 0 : unseenWorkMs(sighting, findings, replicas, failuresOf(copy.group));
      if (sighting.hasAdvanced || nowMs - copy.waitsFromMs < PATIENCE_MS + unseenMs) continue;
      // The source is not at fault if entries arrive, and the replica is only too slow.
      if (copy.phase === 'behind' && (isFailing || !isApplying))
        this.#changeSource(sighting, findings, replicas, nowMs);
      copy.phase = copy.phase === 'behind' ? 'stuck' : 'failed';
      copy.waitsFromMs = nowMs;
    }
    this.#expireSources(nowMs);
    return [...this.#copies.values()].flatMap(({ group, node, advancedAtMs: sinceMs, phase, error, isFaultOfSource }) =>
      phase === 'stuck' || phase === 'failed'
        ? {
            group,
            node,
            sinceMs,
            error: error ?? 'it does not catch up with its leader',
            hasFailed: phase === 'failed',
            isFaultOfSource,
          }
        : [],
    );
  }

  /** Forgets what was measured before another node led group 0. */
  clear(): void {
    this.#copies.clear();
    this.#sources.clear();
  }

  #sight(
    target: GroupPlacement,
    { state, leaders }: CopyFindings,
    replicas: ReplicaReports,
    before: ReadonlyMap<string, Copy>,
    nowMs: number,
  ): Sighting[] {
    const { group } = target;
    if (isSplitting(state, group) || repairOf(state, group) !== undefined) return [];
    const voters = state.routing.groups.get(group)?.voters ?? [];
    const leader = replicas.loadOf(leaders.get(group) ?? 0);
    const leads = leader && replicas.appliedOn(leader.node, group);
    return [...new Set([...voters, ...target.voters])].flatMap((node): Sighting[] => {
      const key = `${group}/${node}`;
      const known = before.get(key);
      const received = replicas.receivedOn(node, group);
      if (received === undefined || node === leader?.node) return [];
      if (leader === undefined || leads === undefined) {
        // Nothing can arrive without a leader.
        if (known !== undefined) this.#copies.set(key, { ...known, waitsFromMs: nowMs });
        return [];
      }
      const applied = replicas.appliedOn(node, group) ?? 0;
      // A learner that could take a voter's place is done only when it has.
      const mustVote =
        !voters.includes(node) &&
        voters.some((id) => id !== leader.node && !target.voters.includes(id) && mayLeave(state, group, id));
      if (!mustVote && applied >= (known?.goal ?? leads)) return [];
      const copy = known ?? newCopy(group, node, leads, nowMs);
      this.#copies.set(key, copy);
      const sighting = {
        copy,
        leader,
        ...measure(copy, applied, Math.max(0, leads - applied), received, leader.preparedBytes?.get(group) ?? 0),
      };
      if (known !== undefined && (sighting.hasAdvanced || copy.phase === 'new')) copy.phase = 'behind';
      if (sighting.hasAdvanced) copy.advancedAtMs = copy.waitsFromMs = nowMs;
      return [sighting];
    });
  }

  /** Only a leader sends snapshots and entries. Group 0 keeps its leader, since a new one would forget all this. */
  #changeSource({ copy, leader }: Sighting, { state }: CopyFindings, replicas: ReplicaReports, nowMs: number): void {
    const { group, node } = copy;
    const staying = state.targets.get(group)?.voters ?? [];
    const able = (state.routing.groups.get(group)?.voters ?? []).filter((voter) => {
      const phase = this.#copies.get(`${group}/${voter}`)?.phase ?? 'new';
      const runs = replicas.appliedOn(voter, group) !== undefined && phase === 'new';
      const reaches = replicas.loadOf(voter)?.hears.includes(node) === true;
      return staying.includes(voter) && !state.cordons.has(voter) && runs && reaches;
    });
    // A source that keeps failing also steps aside by itself, so the present leader may be the better one.
    const cost = (voter: number): number =>
      2 * Number(errorsOf(copy, replicas.loadOf(voter)).length > 0) + Number(voter === leader.node);
    const [other] = able.toSorted((a, b) => cost(a) - cost(b));
    if (other === undefined || group === METADATA_GROUP) return;
    // The new source begins at the first byte. Only once, or a transfer that always fails would go on for ever.
    if (!this.#sources.has(group)) copy.restarts = copy.mostPrepared = 0;
    this.#sources.set(group, { leader: other, untilMs: nowMs + SOURCE_KEPT_MS });
  }

  #expireSources(nowMs: number): void {
    for (const { group, phase } of this.#copies.values()) {
      const source = this.#sources.get(group);
      if (source !== undefined && phase !== 'new') source.untilMs = nowMs + SOURCE_KEPT_MS;
    }
    for (const [group, { untilMs }] of this.#sources) if (untilMs <= nowMs) this.#sources.delete(group);
  }
}

function newCopy(group: number, node: number, goal: number, nowMs: number): Copy {
  const counts = { applied: 0, fewestMissing: Infinity, received: 0, mostReceived: 0, restarts: 0, mostPrepared: 0 };
  return {
    group,
    node,
    goal,
    ...counts,
    advancedAtMs: nowMs,
    waitsFromMs: nowMs,
    phase: 'new',
    error: undefined,
    isFaultOfSource: false,
  };
}

/** The time that a copy gets beside `PATIENCE_MS`. It grows, so that one which is only slow gets through in the end. */
function unseenWorkMs(
  { copy: { group, node }, isApplying }: Sighting,
  { sizes }: CopyFindings,
  replicas: ReplicaReports,
  failures: number,
): number {
  const isBusy = isApplying || replicas.loadOf(node)?.restoring?.includes(group) === true;
  const firstMs = (isBusy ? BUSY_PATIENCE : 1) * PATIENCE_MS + (sizes.get(group) ?? 0) / UNSEEN_BYTES_PER_MS;
  return firstMs * 2 ** Math.min(failures, DOUBLINGS_MAX) - PATIENCE_MS;
}

/** Records the new figures of a copy, and compares them with the earlier ones. */
function measure(
  copy: Copy,
  applied: number,
  missing: number,
  received: number,
  prepared: number,
): Omit<Sighting, 'copy' | 'leader'> {
  if (received < copy.received) copy.restarts++;
  const isReceiving =
    received > (copy.restarts < RESTARTS_MAX ? copy.received : copy.mostReceived) || prepared > copy.mostPrepared;
  const hasAdvanced = isReceiving || missing < copy.fewestMissing;
  const isApplying = applied > copy.applied;
  // The log grows while a snapshot is on its way.
  if (hasAdvanced) copy.fewestMissing = missing;
  copy.applied = applied;
  copy.mostPrepared = Math.max(prepared, copy.mostPrepared);
  copy.received = received;
  copy.mostReceived = Math.max(received, copy.mostReceived);
  return { hasAdvanced, isReceiving, isApplying };
}

/** Records the last error of a copy. Returns whether there was one during its present patience. */
function noteError(copy: Copy, leader: NodeLoad, loads: readonly NodeLoad[], nowMs: number): boolean {
  if (!leader.hears.includes(copy.node)) {
    copy.error = `node ${leader.node} leads the group, and cannot reach node ${copy.node}`;
    copy.isFaultOfSource = false;
    return true;
  }
  const [last] = loads.flatMap((load) => errorsOf(copy, load)).toSorted((a, b) => a.agoMs - b.agoMs);
  if (last === undefined || nowMs - last.agoMs < copy.waitsFromMs) return false;
  copy.error = last.message;
  copy.isFaultOfSource = last.isOwnFault;
  return true;
}

function errorsOf(copy: Copy, load: NodeLoad | undefined): CopyError[] {
  return load?.copyErrors?.filter(({ group, node }) => group === copy.group && node === copy.node) ?? [];
}

/** The answers of a sweep, by node and group. */
class ReplicaReports {
  readonly #loads: ReadonlyMap<number, NodeLoad>;
  readonly #applied: ReadonlyMap<number, ReadonlyMap<number, number>>;

  constructor(loads: readonly NodeLoad[]) {
    this.#loads = new Map(loads.map((load) => [load.node, load]));
    this.#applied = new Map(
      loads.map(({ node, groups }) => [node, new Map(groups.map(({ group, writes }) => [group, writes]))]),
    );
  }

  loadOf(node: number): NodeLoad | undefined {
    return this.#loads.get(node);
  }

  /** Undefined if the node has no running replica of the group, or did not answer. */
  appliedOn(node: number, group: number): number | undefined {
    return this.#hasStopped(node, group) ? undefined : this.#applied.get(node)?.get(group);
  }

  /** Undefined if the replica cannot be judged: it has stopped, or its node does not report what it receives. */
  receivedOn(node: number, group: number): number | undefined {
    const received = this.#loads.get(node)?.receivedBytes;
    return received === undefined || this.#hasStopped(node, group) ? undefined : (received.get(group) ?? 0);
  }

  #hasStopped(node: number, group: number): boolean {
    return this.#loads.get(node)?.stopped?.some((replica) => replica.group === group) === true;
  }
}
