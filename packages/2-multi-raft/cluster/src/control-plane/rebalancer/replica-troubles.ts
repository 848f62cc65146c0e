import type { ReplicaTrouble } from '@flotilla/routing';
import type { NodeReport } from '@flotilla/wire';
import type { StoppedReplica } from '../../host/healing/replica-healing.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { type CopyFindings, CopyProgress, type StuckCopy } from './copy-progress.js';
import { type ReplicaFault, ReplicaFaults } from './replica-faults.js';

/** A replica that its own node has not brought back within this time is replaced (ms). */
const HEALING_MS = 60_000;

type ByGroupAndNode = Map<number, Map<number, ReplicaTrouble>>;

/** What is wrong with the replicas on the nodes that answer, at one sweep. */
export interface TroubledReplicas {
  readonly stopped: ReadonlyMap<number, ReadonlyMap<number, ReplicaTrouble>>;
  /** Nodes that have a stopped replica, or on which one has failed lately, by their own fault. */
  readonly unreliable: ReadonlySet<number>;
  /** The nodes that must not get a group now, by group. */
  readonly barred: ReadonlyMap<number, ReadonlySet<number>>;
}

/** Follows, from sweep to sweep, which replicas stop or never catch up, and whose fault that is. */
export class ReplicaTroubles {
  readonly copies: CopyProgress = new CopyProgress();
  readonly #faults = new ReplicaFaults();
  readonly #replaceDeadAfterMs: number;
  #stuck: readonly StuckCopy[] = [];

  /** @param replaceDeadAfterMs Also how long a voter may be stuck; 0: for ever */
  constructor(replaceDeadAfterMs: number) {
    this.#replaceDeadAfterMs = replaceDeadAfterMs || Infinity;
  }

  /** Takes the answers of a sweep. @param mayReplace Whether a node may lose a voter that has failed */
  add(findings: CopyFindings, mayReplace: (node: number) => boolean, nowMs: number): TroubledReplicas {
    const { state, loads } = findings;
    const isKept = (group: number, node: number): boolean => votes(state, group, node) && !mayReplace(node);
    const stopped: ByGroupAndNode = new Map();
    const faults: ReplicaFault[] = [];
    for (const { node, stopped: replicas = [] } of loads) {
      for (const replica of replicas) {
        const { group, forMs } = replica;
        const trouble = this.#troubleOf(replica);
        mark(stopped, group, node, isKept(group, node) ? 'healing' : trouble);
        if (trouble !== 'failed') continue;
        faults.push({ group, node, sinceMs: nowMs - forMs, error: 'the replica stopped: see the log of that server' });
      }
    }
    const everywhere = new Set(
      [...stopped].flatMap(([group, nodes]) =>
        votersOf(state, group).every((voter) => nodes.has(voter)) ? group : [],
      ),
    );
    const own = faults.filter(({ group }) => !everywhere.has(group));
    this.#stuck = this.copies.add(findings, (group) => this.#faults.countOf(group), nowMs);
    const lost = this.#stuck.filter((copy) => this.#isLost(copy, state, nowMs) && !isKept(copy.group, copy.node));
    for (const { group, node } of lost) mark(stopped, group, node, 'stuck');
    this.#faults.add([...own, ...lost], nowMs);
    const blameless = new Set([...everywhere, ...lost.flatMap((copy) => (copy.isFaultOfSource ? copy.group : []))]);
    const suspects = [...stopped].flatMap(([group, nodes]) =>
      nodes.size > 1 || blameless.has(group) || this.#faults.failsAnywhere(group) ? [] : [...nodes.keys()],
    );
    return {
      stopped,
      unreliable: new Set([...suspects, ...this.#faults.probations(nowMs).keys()]),
      barred: this.#faults.barred([...state.topology.nodes.keys()], nowMs),
    };
  }

  /** Forgets what was measured before another node led group 0. It keeps the recorded faults. */
  clear(): void {
    this.copies.clear();
    this.#stuck = [];
  }

  /** The copies that were stuck at the last sweep, and those that were given up and must wait. */
  stuckReports(state: MetadataState, nowMs: number): NonNullable<NodeReport['stuckReplicas']> {
    const holds = ({ group, node }: ReplicaFault): boolean =>
      votes(state, group, node) || state.targets.get(group)?.voters.includes(node) === true;
    const reportOf = ({ group, node, sinceMs, error }: ReplicaFault) => ({
      group,
      node,
      forMs: Math.round(nowMs - sinceMs),
      error,
    });
    const givenUp = this.#faults.recent(nowMs).filter((fault) => !holds(fault));
    return [
      ...this.#stuck.filter(holds).map((copy) => ({ ...reportOf(copy), retryInMs: null })),
      ...givenUp.map((fault) => ({ ...reportOf(fault), retryInMs: Math.round(fault.untilMs - nowMs) })),
    ];
  }

  /** The end of each probation that lasts, by node. */
  probations(nowMs: number): ReadonlyMap<number, number> {
    return this.#faults.probations(nowMs);
  }

  #troubleOf({ healing, forMs }: StoppedReplica): ReplicaTrouble {
    if (healing === 'lost') return 'unusable';
    // A move would copy the same snapshot as a rebuild that is under way.
    return forMs >= Math.min(HEALING_MS, this.#replaceDeadAfterMs) && healing !== 'rebuilding' ? 'failed' : 'healing';
  }

  /** A voter gets as much time as one that is away. */
  #isLost({ group, node, sinceMs, hasFailed }: StuckCopy, state: MetadataState, nowMs: number): boolean {
    return hasFailed && (!votes(state, group, node) || nowMs - sinceMs >= this.#replaceDeadAfterMs);
  }
}

function votersOf({ routing }: MetadataState, group: number): readonly number[] {
  return routing.groups.get(group)?.voters ?? [];
}

function votes(state: MetadataState, group: number, node: number): boolean {
  return votersOf(state, group).includes(node);
}

function mark(troubles: ByGroupAndNode, group: number, node: number, trouble: ReplicaTrouble): void {
  troubles.set(group, (troubles.get(group) ?? new Map<number, ReplicaTrouble>()).set(node, trouble));
}
