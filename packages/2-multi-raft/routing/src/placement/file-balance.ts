import { sum } from '@flotilla/bytes/internal';
import type { PieceMove } from './load-exchange.js';
import { least, type PlacementRule } from './placement-rule.js';

/** Multiples of the mean bytes of files on a node. The gaps between them keep replicas from moving back and forth. */
const LEVEL = {
  /** Moves that even out counts or load fill a node up to here. */
  optional: 1.15,
  /** Above this, a node gives replicas away. */
  high: 1.2,
  /** Up to here, the placement counts as even. */
  even: 1.25,
} as const;
/** The margins above are shares of at least this many bytes, so a tiny cluster moves nothing for its files. */
const MEAN_MIN = 10 * 1_048_576;
/**
 * An exchange must lower the fuller of its two nodes by this share of the group that it gives away, and of the average
 * group. A group that is smaller than that counts as empty.
 */
const GAIN_MIN = 0.03;

/** The moves that take bytes off one node. The last move gives a group away, and the others take smaller groups. */
type Exchange = readonly PieceMove[];

/**
 * Weighs the files that the nodes hold in one plan.
 *
 * The **excess** is the sum of the squares of the bytes that nodes hold above the optional level. Each exchange lowers
 * the excess, and no move for counts or load may raise it. That is why the rebalancer comes to rest.
 */
export class FileBalance {
  readonly #rule: PlacementRule;
  readonly #sizes: ReadonlyMap<number, number>;
  readonly #weights: ReadonlyMap<number, number>;
  readonly #mean: number;
  readonly #negligible: number;

  /** @param sizes The bytes of each data group's files */
  constructor(rule: PlacementRule, sizes: ReadonlyMap<number, number> = new Map()) {
    this.#rule = rule;
    this.#sizes = sizes;
    const nodes = rule.stableCandidates;
    this.#mean = sum(nodes.map((node) => this.#sumOn(node, sizes))) / Math.max(1, nodes.length);
    this.#negligible = (GAIN_MIN * sum([...sizes.values()])) / sizes.size;
    const even = this.#bytesAt(LEVEL.even);
    // No move can even out a group that is too large for any node. The further a group is above that limit, the less it
    // weighs, down to the mean. So its nodes keep some small groups, and get no other large group.
    const weightOf = (size: number): number => (size > even ? Math.max(this.#mean, 2 * even - size) : size);
    this.#weights = new Map([...sizes].map(([group, size]) => [group, size < this.#negligible ? 0 : weightOf(size)]));
  }

  /** Whether no node holds much more than the mean. */
  get isEven(): boolean {
    return this.#rule.stableCandidates.every((node) => this.#sumOn(node, this.#sizes) <= this.#bytesAt(LEVEL.even));
  }

  /** Whether moves for counts or load may be made together. */
  allows(moves: readonly PieceMove[]): boolean {
    return this.#excessChange(moves) <= 0;
  }

  /** Ranks the groups that could move to even out counts: a low rank also evens out the bytes. */
  ranking(from: number, to: number): (group: number) => number {
    const gap = this.#weightOn(from) - this.#weightOn(to);
    if (gap <= this.#bytesAt(LEVEL.optional) - this.#mean) return () => 0;
    const ideal = gap / (this.#rule.groupsOf(from).size - this.#rule.groupsOf(to).size);
    return (group) => Math.abs(this.#weightOf(group) - ideal);
  }

  /**
   * The best exchange for the fullest node that is too full and can be helped; empty if there is none. If only its
   * first moves are made, a later plan completes it, or finds a better one.
   *
   * @param movable The groups that may move
   * @param costOf Decides between exchanges that are equally good, and equally long
   */
  nextExchange(movable: ReadonlySet<number>, costOf: (move: PieceMove) => number): Exchange {
    const held = new Map(this.#rule.candidates.map((node) => [node, this.#weightOn(node)]));
    const heldBy = (node: number): number => held.get(node) ?? 0;
    for (const full of this.#rule.candidates.toSorted((a, b) => heldBy(b) - heldBy(a))) {
      if (heldBy(full) <= this.#bytesAt(LEVEL.high)) break;
      const best = least(this.#exchanges(full, movable, heldBy), (moves) => [
        this.#excessChange(moves, heldBy),
        moves.length,
        sum(moves.map(costOf)),
        sum(moves.map(({ group }) => this.#weightOf(group))),
      ]);
      if (best !== undefined) return best;
    }
    return [];
  }

  /** The exchanges that help a node enough: it gives one group, and takes none, one, or several smaller groups. */
  *#exchanges(full: number, movable: ReadonlySet<number>, heldBy: (node: number) => number): Generator<Exchange> {
    const rule = this.#rule;
    const weightOf = ({ group }: PieceMove): number => this.#weightOf(group);
    const possible = (from: number, to: number): PieceMove[] =>
      [...rule.groupsOf(from)]
        .map((group) => ({ group, from, to }))
        .filter((move) => movable.has(move.group) && weightOf(move) > 0 && rule.isHarmless(move))
        .toSorted((a, b) => weightOf(b) - weightOf(a) || a.group - b.group);
    for (const other of rule.stableCandidates.toSorted((a, b) => heldBy(a) - heldBy(b))) {
      const gap = heldBy(full) - heldBy(other);
      // Two nodes that stay too full, as in a zone with few nodes, must not trade groups whenever one of them grows.
      const isFullToo = heldBy(other) > this.#bytesAt(LEVEL.high);
      if (gap <= this.#bytesAt(LEVEL.even) - this.#bytesAt(isFullToo ? LEVEL.optional : LEVEL.high)) return;
      const smaller = rule.stableCandidates.includes(full) ? possible(other, full) : [];
      for (const given of possible(full, other)) {
        const size = weightOf(given);
        const gainMin = Math.max(GAIN_MIN * size, this.#negligible);
        const gainOf = (shifted: number): number => Math.min(shifted, gap - shifted);
        if (gainOf(size) >= gainMin) yield [given];
        if (size <= gap / 2) continue;
        for (const one of smaller) if (gainOf(size - weightOf(one)) >= gainMin) yield [one, given];
        const taken: PieceMove[] = [];
        let shifted = size;
        for (const next of smaller) {
          if (gainOf(shifted - weightOf(next)) <= gainOf(shifted)) continue;
          if (
            !rule.memory.hasRoomFor(
              full,
              [...taken, next].map(({ group }) => group),
            )
          )
            continue;
          taken.push(next);
          shifted -= weightOf(next);
          if (taken.length > 1 && gainOf(shifted) >= gainMin) yield [...taken, given];
        }
      }
    }
  }

  #excessChange(moves: readonly PieceMove[], heldBy = (node: number): number => this.#weightOn(node)): number {
    const added = new Map<number, number>();
    for (const { group, from, to } of moves) {
      added.set(from, (added.get(from) ?? 0) - this.#weightOf(group));
      added.set(to, (added.get(to) ?? 0) + this.#weightOf(group));
    }
    const excessOf = (bytes: number): number => Math.max(0, bytes - this.#bytesAt(LEVEL.optional)) ** 2;
    return sum([...added].map(([node, bytes]) => excessOf(heldBy(node) + bytes) - excessOf(heldBy(node))));
  }

  #bytesAt(level: number): number {
    return this.#mean + (level - 1) * Math.max(this.#mean, MEAN_MIN);
  }

  #weightOf(group: number): number {
    return this.#weights.get(group) ?? 0;
  }

  #weightOn(node: number): number {
    return this.#sumOn(node, this.#weights);
  }

  #sumOn(node: number, bytes: ReadonlyMap<number, number>): number {
    return sum([...this.#rule.groupsOf(node)].map((group) => bytes.get(group) ?? 0));
  }
}
