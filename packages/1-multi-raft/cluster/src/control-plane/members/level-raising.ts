import { FeatureLevel } from '@flotilla/wire/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Step } from '../control/reconcile-loop.js';
import { levelSupport } from '../metadata/cluster-level.js';

/** Election timeouts between two checks of the levels that the members understand. */
const CHECK_ELECTIONS = 30;
/** The epoch of a cluster's first leader. */
export const FIRST_EPOCH = 1;

type LevelContext = Pick<ControlContext, 'config' | 'metadata' | 'peers'>;

/**
 * Raises the cluster level while this node leads group 0, once two checks in a row found that every member understands
 * the next one. The time between them leaves room to start nodes of two releases together, and to go back when an
 * upgrade goes wrong at once.
 *
 * A new cluster need not wait: under its first leader, the level rises as soon as it has a member for each seed, and
 * all understand it. If a seed stays away for one interval, the usual rule applies. A restored cluster reaches
 * `FeatureLevel.leases` without its seeds, because the clients of its predecessor are waiting for their locks.
 *
 * Each new leader commits the level once more, because a replica that ran an earlier release when the level rose has
 * ignored it.
 */
export function raiseClusterLevel(context: LevelContext, isRestored: boolean): Step {
  const { config, metadata } = context;
  const { electionTimeoutMs, maxClusterLevel } = config;
  const intervalMs = CHECK_ELECTIONS * electionTimeoutMs;
  let nextCheck: { readonly atMs: number; readonly isFounding: boolean } | undefined;
  let lastFound = { epoch: 0, level: 0 };
  /** The epoch in which this node last committed the level. */
  let committedIn = 0;
  /** How long this node has waited for seeds as the first leader. */
  let waitedMs = 0;

  /** The level that a new cluster commits now, if any. */
  function foundingLevel(): number | undefined {
    const { epoch, level: present } = metadata.state;
    if (epoch !== FIRST_EPOCH) return undefined;
    waitedMs += electionTimeoutMs;
    const isComplete = hasAllFounders(context);
    if (!isComplete && !isRestored) return undefined;
    const wanted = isComplete ? maxClusterLevel : Math.min(maxClusterLevel, FeatureLevel.leases);
    const level = understoodLevel(context, wanted);
    return level > present ? level : undefined;
  }

  /** The level that an established cluster commits now, if any. */
  function steadyLevel(): number | undefined {
    const { epoch, level: present } = metadata.state;
    const level = Math.max(present, understoodLevel(context, maxClusterLevel));
    const isSteady = lastFound.epoch === epoch && lastFound.level === level;
    lastFound = { epoch, level };
    return !isSteady || level === 1 || (level === present && committedIn === epoch) ? undefined : level;
  }

  /** After a failure, the next check tries again. */
  async function commit(level: number): Promise<void> {
    const { epoch, topology } = metadata.state;
    await metadata.propose({ kind: 'level', level, nodes: topology.nodes.size });
    committedIn = epoch;
  }

  return (pass) => {
    if (nextCheck !== undefined && !pass.isDue(nextCheck.atMs)) return;
    const check = nextCheck;
    const { epoch, level: present } = metadata.state;
    const isFounding = epoch <= FIRST_EPOCH && present < maxClusterLevel && waitedMs < intervalMs;
    nextCheck = { atMs: pass.nowMs + (isFounding ? electionTimeoutMs : intervalMs), isFounding };
    pass.runAt(nextCheck.atMs);
    if (check === undefined || !metadata.acting) return;
    const level = check.isFounding ? foundingLevel() : steadyLevel();
    if (level !== undefined) pass.start('commit', () => commit(level));
  };
}

function understoodLevel({ metadata, peers }: LevelContext, wanted: number): number {
  return levelSupport(metadata.state.topology, wanted, (node) => peers.understoodLevelOf(node)).level;
}

/** Members are counted and not matched, since a seed may be another name for a member's address. */
function hasAllFounders({ config, metadata }: LevelContext): boolean {
  return metadata.state.topology.nodes.size >= (config.founders ?? serversAmongSeeds(config));
}

/** Several seeds may be addresses of this node. They count as one. */
function serversAmongSeeds({ seeds, listen, advertise = [] }: ControlContext['config']): number {
  const others = seeds.filter((seed) => !listen.includes(seed) && !advertise.includes(seed)).length;
  return others < seeds.length ? others + 1 : others;
}

/**
 * Raises the level at once, for a feature that needs it. A new cluster that has all its founders goes straight to the
 * highest level that they understand. Otherwise its first commands would run by the rules of an earlier release.
 *
 * @returns The nodes that hold the level back; none if the cluster has reached it
 */
export function raiseLevelForFeature(context: LevelContext, needed: number): Promise<readonly number[]> {
  const { epoch, level } = context.metadata.state;
  const goesFurther = level < needed && epoch === FIRST_EPOCH && hasAllFounders(context);
  const wanted = goesFurther ? Math.max(needed, understoodLevel(context, context.config.maxClusterLevel)) : needed;
  return raiseLevelWithout(context, 0, wanted);
}

/**
 * Raises the level at once if only a leaving node holds it back. A running voter still counts: the new level would stop
 * it before it has handed over its groups.
 *
 * @returns The nodes that hold the level back; none if the cluster has reached it
 */
export async function raiseLevelWithout(
  { metadata, peers }: Pick<ControlContext, 'metadata' | 'peers'>,
  leaving: number,
  wanted: number,
): Promise<readonly number[]> {
  const { topology, routing, level } = metadata.state;
  if (level >= wanted) return [];
  const isNeeded =
    peers.isReachable(leaving) && [...routing.groups.values()].some(({ voters }) => voters.includes(leaving));
  const understoodBy = (node: number): number | undefined =>
    node === leaving && !isNeeded ? wanted : peers.understoodLevelOf(node);
  const { heldBackBy } = levelSupport(topology, wanted, understoodBy);
  if (heldBackBy.length === 0) await metadata.propose({ kind: 'level', level: wanted, nodes: topology.nodes.size });
  return heldBackBy;
}
