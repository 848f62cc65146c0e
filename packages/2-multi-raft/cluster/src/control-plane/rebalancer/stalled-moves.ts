import { type GroupPlacement, hasQuorum, isSettled, METADATA_GROUP, newcomers } from '@flotilla/routing/internal';
import type { NodeReport } from '@flotilla/wire';
import type { MetadataState } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { isSplitting } from '../metadata/split-changes.js';
import { mayLeave } from '../placement/placement-plan.js';
import type { CopyFindings, CopyProgress } from './copy-progress.js';
import type { Troubles } from './node-troubles.js';
import type { TroubledReplicas } from './replica-troubles.js';

/** A move is reported after this long without progress (ms). */
const PATIENCE_MS = 60_000;

/** The input of `StalledMoves.add`. */
export interface MoveFindings
  extends Omit<CopyFindings, 'sizes'>, Pick<Troubles, 'unwritable'>, Pick<TroubledReplicas, 'stopped'> {
  readonly copies: Pick<CopyProgress, 'isBehind'>;
  /** The last error of the step that a group's move is at. */
  readonly moveErrorOf?: ((group: number) => string | undefined) | undefined;
}

interface Move {
  /** Changes with each step of the move. */
  readonly step: string;
  readonly advancedAtMs: number;
  /** Undefined until a sweep has found the move without progress for `PATIENCE_MS`. */
  readonly reason: string | undefined;
}

/**
 * Finds, from sweep to sweep, the moves that make no progress. Progress is a change of the group's members or of its
 * target. While a new replica is behind a working leader, `CopyProgress` judges the move instead.
 */
export class StalledMoves {
  #moves = new Map<number, Move>();

  /** Whether the last sweep found a move in flight. */
  get isWatching(): boolean {
    return this.#moves.size > 0;
  }

  /** Takes the answers of a sweep. */
  add(findings: MoveFindings, nowMs: number): void {
    const { state } = findings;
    const moves = movesInFlight(state).map((target): [number, Move] => {
      const step = stepOf(state, target.group);
      const known = this.#moves.get(target.group);
      const reason = obstacleOf(findings, target);
      const advancedAtMs = known?.step === step && reason !== undefined ? known.advancedAtMs : nowMs;
      return [target.group, { step, advancedAtMs, reason: nowMs - advancedAtMs >= PATIENCE_MS ? reason : undefined }];
    });
    this.#moves = new Map(moves);
  }

  /** The moves that were stalled at the last sweep, and have not advanced since. */
  reports(state: MetadataState, nowMs: number): NonNullable<NodeReport['stalledMoves']> {
    return [...this.#moves].flatMap(([group, { step, advancedAtMs, reason }]) =>
      reason !== undefined && step === stepOf(state, group)
        ? { group, forMs: Math.round(nowMs - advancedAtMs), reason }
        : [],
    );
  }

  /** Forgets what was measured before another node led group 0. */
  clear(): void {
    this.#moves.clear();
  }
}

/** The targets that their groups have not reached. */
export function movesInFlight({ routing: table, targets, replicationFactor }: MetadataState): GroupPlacement[] {
  return [...targets.values()].filter((target) => !isSettled({ table, replicationFactor }, target));
}

function stepOf({ routing, targets }: MetadataState, group: number): string {
  const actual = routing.groups.get(group);
  return [targets.get(group)?.voters, actual?.voters, actual?.learners].join('/');
}

/** What a move waits for. Undefined if that is other work which is measured by itself. */
function obstacleOf(findings: MoveFindings, target: GroupPlacement): string | undefined {
  const { state, loads, leaders, unwritable, stopped, copies, moveErrorOf } = findings;
  const { group } = target;
  const table = state.routing;
  const reachable = new Set(loads.map(({ node }) => node));
  const leader = leaders.get(group);
  const coming = newcomers({ table }, target);
  if (!hasQuorum({ table, reachable, stopped }, group)) return 'most voters are unreachable, stopped or cannot write';
  if (leader === undefined) return 'there is no leader';
  for (const node of [leader, ...coming]) {
    if (unwritable.has(node)) return `the disk of node ${node} is full or hangs`;
    if (!reachable.has(node)) return `node ${node} is unreachable`;
    if (stopped.get(group)?.has(node) === true) return `the replica on node ${node} has stopped or is stuck`;
  }
  if (isSplitting(state, group)) return 'a split has to end first';
  if (repairOf(state, group) !== undefined) return 'a repair has to end first';
  // A custom `LoadProvider` need not report what a node receives.
  const isUnmeasured = (node: number): boolean => loads.find((load) => load.node === node)?.receivedBytes === undefined;
  if (coming.some((node) => copies.isBehind(group, node) || isUnmeasured(node))) return undefined;
  const leaving = table.groups.get(group)?.voters.filter((voter) => !target.voters.includes(voter)) ?? [];
  if (group === METADATA_GROUP && leaving.some((voter) => !mayLeave(state, group, voter))) return undefined;
  if (leaving.includes(leader)) return `node ${leader} has to leave, and no other voter has taken over as the leader`;
  return moveErrorOf?.(group) ?? `node ${leader} leads, and has not changed the members`;
}
