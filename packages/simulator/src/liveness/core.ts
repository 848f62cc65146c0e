import type { Prng } from '@flotilla/runtime/virtual';
import { halvesOf } from '../invariants/raft-values.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';

/** A part of a cluster that can serve without the rest. */
export interface Core {
  /** Names of its machines. */
  readonly inside: readonly string[];
  /** Names of all others. */
  readonly outside: readonly string[];
}

/** Probability that a dispensable machine is left out of the core. */
const OUTSIDE_CHANCE = 0.85;

/**
 * Draws a subset of the machines that has a majority of every group's voters, in both halves of a joint configuration.
 * Returns undefined if even all machines lack one, as while a lost disk is being replaced.
 */
export function drawCore(observed: ObservedCluster, machines: readonly string[], prng: Prng): Core | undefined {
  if (whyNoQuorum(observed, machines) !== undefined) return undefined;
  let inside = [...machines];
  for (const name of prng.shuffled(machines)) {
    const without = inside.filter((other) => other !== name);
    if (whyNoQuorum(observed, without) === undefined && prng.chance(OUTSIDE_CHANCE)) inside = without;
  }
  return { inside, outside: machines.filter((name) => !inside.includes(name)) };
}

/**
 * Explains why these machines lack a quorum, or returns undefined. The two newest configurations of each group count,
 * since some replicas may not have applied the last one.
 */
export function whyNoQuorum(observed: ObservedCluster, machines: readonly string[]): string | undefined {
  const present = new Set<number>();
  for (const name of machines) {
    const machine = observed.machines.get(name);
    if (machine !== undefined && machine.nodeId !== 0) present.add(machine.nodeId);
  }
  for (const { id, configurations } of observed.groups.values()) {
    for (const { configuration } of configurations.records.slice(-2)) {
      const lacking = halvesOf(configuration).find((half) => !isMajority(half, present));
      if (lacking !== undefined)
        return `group ${id} needs a majority of ${lacking.join(' ')}, and there are ${[...present].join(' ')}`;
    }
  }
  return undefined;
}

function isMajority(voters: readonly number[], present: ReadonlySet<number>): boolean {
  return voters.filter((voter) => present.has(voter)).length * 2 > voters.length;
}
