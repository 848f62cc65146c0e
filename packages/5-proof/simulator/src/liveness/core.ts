import type { Prng } from '@flotilla/runtime/virtual';
import { halvesOf } from '../invariants/raft-values.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';

/** A part of a cluster that can serve without the rest. */
export interface Core {
  /** Names of its computers. */
  readonly inside: readonly string[];
  /** Names of all others. */
  readonly outside: readonly string[];
}

/** Probability that a dispensable computer is left out of the core. */
const OUTSIDE_CHANCE = 0.85;

/**
 * Draws a subset of the computers that has a majority of every group's voters, in both halves of a joint configuration.
 * Returns undefined if even all computers lack one, as while a lost disk is being replaced.
 *
 * @param oldCopies See `whyNoQuorum`
 */
export function drawCore(
  observed: ObservedCluster,
  computers: readonly string[],
  prng: Prng,
  oldCopies: readonly string[] = [],
): Core | undefined {
  if (whyNoQuorum(observed, computers, oldCopies) !== undefined) return undefined;
  let inside = [...computers];
  for (const name of prng.shuffled(computers)) {
    const without = inside.filter((other) => other !== name);
    if (whyNoQuorum(observed, without, oldCopies) === undefined && prng.chance(OUTSIDE_CHANCE)) inside = without;
  }
  return { inside, outside: computers.filter((name) => !inside.includes(name)) };
}

/**
 * Explains why these computers lack a quorum, or returns undefined. The two newest configurations of each group count,
 * since some replicas may not have applied the last one.
 *
 * @param oldCopies Computers that run on an old copy of their disk. They vote only if all other voters are present
 */
export function whyNoQuorum(
  observed: ObservedCluster,
  computers: readonly string[],
  oldCopies: readonly string[] = [],
): string | undefined {
  const present = nodeIdsOf(observed, computers);
  const trusted = nodeIdsOf(
    observed,
    computers.filter((name) => !oldCopies.includes(name)),
  );
  for (const { id, configurations } of observed.groups.values()) {
    for (const { configuration } of configurations.records.slice(-2)) {
      const halves = halvesOf(configuration);
      const voting = halves.flat().every((voter) => present.has(voter)) ? present : trusted;
      const lacking = halves.find((half) => !isMajority(half, voting));
      if (lacking !== undefined)
        return `group ${id} needs a majority of ${lacking.join(' ')}, and there are ${[...voting].join(' ')}`;
    }
  }
  return undefined;
}

function nodeIdsOf(observed: ObservedCluster, computers: readonly string[]): Set<number> {
  return new Set(computers.map((name) => observed.computers.get(name)?.nodeId ?? 0).filter((id) => id !== 0));
}

function isMajority(voters: readonly number[], present: ReadonlySet<number>): boolean {
  return voters.filter((voter) => present.has(voter)).length * 2 > voters.length;
}
