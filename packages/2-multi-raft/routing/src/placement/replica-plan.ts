import { type GroupPlacement, METADATA_GROUP } from '../routing-table/routing-table.js';
import { nodesInState } from '../topology/topology.js';
import { FileBalance } from './file-balance.js';
import { hasQuorum, isHealthy } from './group-progress.js';
import { type LoadPiece, type LoadThresholds, type PieceMove, planLoadExchange } from './load-exchange.js';
import { FILL, shareOf } from './memory-ledger.js';
import { NeededMoves } from './needed-moves.js';
import { least, PlacementRule } from './placement-rule.js';
import type { MoveReason, PlannedMove, ReplicaPlanInput } from './planned-move.js';
import type { ReplicaMove } from './replica-move.js';

/** A move for memory must leave the new node emptier than the old one was, by this share of a quota. */
const RELIEF_MIN = 0.1;

/**
 * Plans replica moves, the most urgent first and all within `movingMax`:
 *
 * 1. repairs, beginning with the groups that have the fewest working voters
 * 2. moves off nodes that will soon refuse writes
 * 3. moves off nodes that leave the cluster
 * 4. moves off nodes that are short of memory
 * 5. moves that spread groups over failure domains
 * 6. moves that even out the bytes of files
 * 7. moves that even out the numbers of replicas
 *
 * First it cancels the moves whose new replica has failed. A repair beyond the limit cancels another kind of move.
 *
 * A group gets at most one new replica; plan again when the moves are done. A group without a quorum or a leader is
 * left out. Draining, non-voting, undialable and unreachable nodes get nothing. Planning is deterministic, and
 * converges to an empty plan.
 */
export function planReplicaMoves(input: ReplicaPlanInput): PlannedMove[] {
  return new ReplicaPlan(input).moves('balance');
}

/** How far down the list of `planReplicaMoves` a plan goes: only repairs and removals, also memory, or all of it. */
export type PlanScope = 'members' | 'memory' | 'balance';

/** The state of one plan. See `planReplicaMoves`. */
export class ReplicaPlan {
  /** The groups that were moving before this plan. */
  readonly moving: ReadonlySet<number>;
  readonly #input: ReplicaPlanInput;
  readonly #rule: PlacementRule;
  readonly #needed: NeededMoves;
  readonly #files: FileBalance;
  /** The groups that can change their members. */
  readonly #able: readonly GroupPlacement[];
  /** Groups that are at their targets, so that one of their replicas may move for balance. */
  readonly #atRest: Set<number>;
  readonly #moves: PlannedMove[] = [];
  /** How many more groups may begin to move. */
  #room: number;

  constructor(input: ReplicaPlanInput) {
    const { targets, leaderless } = input;
    this.#input = input;
    this.#rule = new PlacementRule(input, 'at-once');
    this.#needed = new NeededMoves(input, this.#rule);
    this.#files = new FileBalance(this.#rule, input.fileBytes);
    this.#able = [...targets.values()].filter(
      ({ group }) => hasQuorum(input, group) && leaderless?.has(group) !== true,
    );
    this.moving = groupsOf(this.#able.filter((target) => this.#needed.isMoving(target)));
    // A node that replaces another keeps what it gets, at least until the other has left.
    const heirs = new Set(input.replacements?.values());
    const mayBalance = (target: GroupPlacement): boolean =>
      isHealthy(input, target) && !target.voters.some((voter) => heirs.has(voter));
    this.#atRest = groupsOf(this.#able.filter(mayBalance));
    this.#room = input.movingMax - this.moving.size;
  }

  /** Whether no node holds many more bytes of files than the mean. */
  get hasEvenFiles(): boolean {
    return this.#files.isEven;
  }

  /**
   * Call it once.
   * @param thresholds With them, busy replicas move by load if nothing else moves
   */
  moves(scope: PlanScope, thresholds?: LoadThresholds): PlannedMove[] {
    const needed = this.#needed;
    const working = new Map(this.#able.map(({ group }) => [group, needed.workingVoters(group)]));
    const weakestFirst = this.#able.toSorted((a, b) => (working.get(a.group) ?? 0) - (working.get(b.group) ?? 0));
    for (const move of this.#able.flatMap((target) => needed.failure(target) ?? [])) this.#add(move.reason, move);
    const retreats = this.#retreats();
    for (const target of weakestFirst) if (!needed.isWhole(target.group)) this.#serve(target, retreats);
    if (scope !== 'members') this.#relieveAbove(FILL.required);
    for (const target of weakestFirst) if (needed.isWhole(target.group)) this.#serve(target);
    if (scope !== 'members') this.#relieveAbove(FILL.high);
    if (scope === 'balance') this.#balance(thresholds);
    return this.#moves;
  }

  #balance(thresholds: LoadThresholds | undefined): void {
    const { topology, reachable, dead, cooling } = this.#input;
    // An unreachable node has unknown labels, and may be the one that lets a larger group survive.
    const isAllKnown = nodesInState(topology, 'active').every(({ id }) => reachable.has(id) || dead.has(id));
    if (isAllKnown) for (const group of this.#atRest) this.#shrink(group);
    for (const group of this.#atRest) this.#spread(group);
    // Groups that just moved for load come last, so that half of an exchange is completed and not undone.
    while (this.#room > 0 && (this.#balanceFiles() || this.#balanceCounts(cooling) || this.#balanceCounts()));
    if (thresholds !== undefined) this.balanceLoad(thresholds);
  }

  #add(reason: MoveReason, move: ReplicaMove): void {
    this.#rule.apply(move);
    this.#moves.push({ ...move, reason });
    this.#atRest.delete(move.group);
  }

  /** The cancellations that could make room for repairs. Those of removals come last. */
  #retreats(): PlannedMove[] {
    const isRemoval = ({ to }: PlannedMove): number => Number(this.#input.topology.nodes.get(to)?.state === 'draining');
    return this.#able
      .flatMap((target) => (this.moving.has(target.group) ? (this.#needed.retreat(target) ?? []) : []))
      .toSorted((a, b) => isRemoval(a) - isRemoval(b));
  }

  /**
   * Plans the move that a group needs, if any. One that moves already takes no further room.
   *
   * @param retreats Moves that may be cancelled to make room. Only as many as needed are used
   */
  #serve(target: GroupPlacement, retreats: PlannedMove[] = []): void {
    const isMoving = this.moving.has(target.group);
    const lacking = isMoving ? 0 : Math.max(0, 1 - this.#room);
    if (lacking > retreats.length) return;
    if (this.#moves.some(({ group }) => group === target.group)) return;
    const move = this.#needed.next(target);
    if (move === undefined) return;
    for (const retreat of retreats.splice(0, lacking)) this.#add(retreat.reason, retreat);
    if (!isMoving) this.#room += lacking - 1;
    this.#add(move.reason, move);
  }

  /** Each node that is fuller than this gives replicas away, until it has room to grow again. */
  #relieveAbove(fill: number): void {
    for (const node of this.#input.reachable) {
      const share = (): number => shareOf(this.#rule.memory.atRest(node));
      if (share() > fill) while (share() > FILL.optional && this.#room > 0 && this.#shed(node));
    }
  }

  /** Moves the largest replica that fits better elsewhere off a node. Returns whether there was one. */
  #shed(from: number): boolean {
    const rule = this.#rule;
    const use = rule.memory.atRest(from);
    const share = shareOf(use);
    const sizeOf = (group: number): number => rule.memory.sizeOf(group, use.quota);
    const movable = [...rule.groupsOf(from)].filter((group) => this.#atRest.has(group) && sizeOf(group) > 0);
    const fill = Math.min(FILL.required, share - RELIEF_MIN);
    for (const group of movable.toSorted((a, b) => sizeOf(b) - sizeOf(a) || a - b)) {
      const to = rule.bestNode(group, from, fill, this.#spareNodes(group, from));
      if (to === undefined || (share <= FILL.critical && rule.spreadChange({ group, from, to }) > 0)) continue;
      this.#room--;
      this.#add('memory', { group, from, to });
      return true;
    }
    return false;
  }

  /** The nodes that may take a replica of `from`. The removal of another voter could not end without its substitute. */
  #spareNodes(group: number, from: number): readonly number[] {
    const target = this.#input.targets.get(group);
    const needed = target && this.#needed.next(target);
    return this.#rule.stableCandidates.filter((node) => node !== needed?.to || from === needed.from);
  }

  /** All surplus voters go at once, so that the group does not pick the ones that stay. */
  #shrink(group: number): void {
    const rule = this.#rule;
    const count = rule.voterCount(group);
    if (this.#room <= 0 || rule.votersOf(group).length <= count) return;
    this.#room--;
    while (rule.votersOf(group).length > count) {
      this.#add('spread', { group, from: rule.voterToRemove(group, 0, count), to: 0 });
    }
  }

  #spread(group: number): void {
    const move = this.#room > 0 ? this.#rule.bestSpread(group) : undefined;
    if (move === undefined) return;
    this.#room--;
    this.#add('spread', move);
  }

  /** Plans one exchange that takes files off a node that holds too many bytes. Returns whether there was one. */
  #balanceFiles(): boolean {
    const { leaders, writes } = this.#input;
    const moves = this.#files.nextExchange(
      this.#atRest,
      ({ group, from }) => (writes?.get(group) ?? 0) + Number(leaders?.get(group) === from),
    );
    // A single move may do once the groups that move now have arrived. The later kinds of moves wait too.
    if (moves.length > 1 && this.#moves.length + this.moving.size > 0) this.#room = 0;
    for (const move of moves) if (this.#room-- > 0) this.#add('size', move);
    return moves.length > 0;
  }

  /**
   * Moves one replica from a node to another that holds at least two fewer; the widest difference first. Returns
   * whether there was one.
   *
   * @param kept Groups that must not move
   */
  #balanceCounts(kept?: ReadonlySet<number>): boolean {
    const { candidates, stableCandidates } = this.#rule;
    const load = (node: number): number => this.#rule.groupsOf(node).size;
    const emptiest = stableCandidates.toSorted((a, b) => load(a) - load(b) || a - b);
    for (const from of candidates.toSorted((a, b) => load(b) - load(a) || a - b)) {
      for (const to of emptiest) {
        if (load(from) - load(to) < 2) break;
        const group = this.#groupToMove(from, to, kept);
        if (group === undefined) continue;
        this.#room--;
        this.#add('even', { group, from, to });
        return true;
      }
    }
    return false;
  }

  /**
   * Chooses among the groups that can move safely: preferably one that `from` does not lead, then a quiet one, then one
   * that evens out the files, and then a small one. So this undoes no move of a leader or of a busy replica.
   */
  #groupToMove(from: number, to: number, kept: ReadonlySet<number> | undefined): number | undefined {
    const { leaders, sizes, writes } = this.#input;
    const rule = this.#rule;
    const mayMove = (move: PieceMove): boolean =>
      kept?.has(move.group) !== true && rule.isHarmless(move) && this.#files.allows([move]);
    const rankByFiles = this.#files.ranking(from, to);
    return least(
      [...rule.groupsOf(from)].filter((group) => this.#atRest.has(group) && mayMove({ group, from, to })),
      (group) => [
        Number(leaders?.get(group) === from),
        Math.round(Math.log10(Math.max(1, writes?.get(group) ?? 0))),
        rankByFiles(group),
        sizes.get(group) ?? 0,
        group,
      ],
    );
  }

  /**
   * Takes writes off a node that has too many, by moving or exchanging followers. If there is room for only half of an
   * exchange, `#balanceCounts` completes it.
   */
  balanceLoad(thresholds: LoadThresholds | undefined): PlannedMove[] {
    // The load of a group that moves is on a node too many.
    if (this.#moves.length > 0 || this.moving.size > 0) return this.#moves;
    const { targets, leaders, writes, cooling } = this.#input;
    const rule = this.#rule;
    const pieces = [...targets.values()].flatMap(({ group, voters }): LoadPiece[] => {
      if (group === METADATA_GROUP) return [];
      const mayMove = this.#atRest.has(group) && cooling?.has(group) !== true;
      return voters.map((node) => ({
        group,
        node,
        load: writes?.get(group) ?? 0,
        mayGoTo: (to) => mayMove && leaders?.get(group) !== node && rule.isHarmless({ group, from: node, to }),
      }));
    });
    const exchangesMax = Math.max(1, Math.floor(this.#room / 2));
    // If the halves of an exchange start apart, each must be allowed by itself. Otherwise later plans could undo it.
    const allows = (moves: readonly PieceMove[]): boolean =>
      this.#room > 1 ? this.#files.allows(moves) : moves.every((move) => this.#files.allows([move]));
    const moves = planLoadExchange(pieces, rule.stableCandidates, thresholds, { exchangesMax, allows });
    for (const move of moves.slice(0, Math.max(0, this.#room))) this.#add('load', move);
    return this.#moves;
  }
}

/** Input of `planReplicaLoad`. */
export type ReplicaLoadPlanInput = ReplicaPlanInput & Required<Pick<ReplicaPlanInput, 'writes' | 'cooling'>>;

/** One move or one exchange of followers that takes writes off a hot node; empty while any group moves. */
export function planReplicaLoad(input: ReplicaLoadPlanInput, thresholds?: LoadThresholds): PlannedMove[] {
  return new ReplicaPlan({ ...input, movingMax: 2 }).balanceLoad(thresholds);
}

function groupsOf(targets: readonly GroupPlacement[]): Set<number> {
  return new Set(targets.map(({ group }) => group));
}
