import type { ControlContext } from '../control/control-context.js';
import type { Step } from '../control/reconcile-loop.js';
import { levelSupport } from '../metadata/cluster-level.js';

/** Election timeouts between two checks of the levels that the members understand. */
const CHECK_ELECTIONS = 30;
/** The epoch of a cluster's first leader. */
const FIRST_EPOCH = 1;

type LevelContext = Pick<ControlContext, 'config' | 'metadata' | 'peers'>;

/**
 * Raises the cluster level while this node leads group 0, once two checks in a row found that every member understands
 * the next one. The time between them leaves room to start nodes of two releases together, and to go back when an
 * upgrade goes wrong at once.
 *
 * A new cluster need not wait: under its first leader, the level rises as soon as it has a member for each seed, and
 * all understand it. If a seed stays away for one interval, the usual rule applies.
 */
export function raiseClusterLevel(context: LevelContext): Step {
  const { config, metadata } = context;
  const { electionTimeoutMs, maxClusterLevel } = config;
  const intervalMs = CHECK_ELECTIONS * electionTimeoutMs;
  let nextCheck: { readonly atMs: number; readonly isFounding: boolean } | undefined;
  let lastFound = { epoch: 0, level: 0 };
  /** How long this node has waited for seeds as the first leader. */
  let waitedMs = 0;

  /** The level that a new cluster commits now, if any. */
  function foundingLevel(): number | undefined {
    const { epoch, level: present } = metadata.state;
    if (epoch !== FIRST_EPOCH) return undefined;
    waitedMs += electionTimeoutMs;
    if (!hasAllFounders(context)) return undefined;
    const level = understoodLevel(context);
    return level > present ? level : undefined;
  }

  /** The level that an established cluster commits now, if any. */
  function steadyLevel(): number | undefined {
    const { epoch, level: present } = metadata.state;
    const level = Math.max(present, understoodLevel(context));
    const isSteady = lastFound.epoch === epoch && lastFound.level === level;
    lastFound = { epoch, level };
    return isSteady && level > present ? level : undefined;
  }

  /** After a failure, the next check tries again. */
  async function commit(level: number): Promise<void> {
    await metadata.propose({ kind: 'level', level, nodes: metadata.state.topology.nodes.size });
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

function understoodLevel({ config, metadata, peers }: LevelContext): number {
  return levelSupport(metadata.state.topology, config.maxClusterLevel, (node) => peers.understoodLevelOf(node)).level;
}

/** Members are counted and not matched, since a seed may be another name for a member's address. */
function hasAllFounders({ config, metadata }: LevelContext): boolean {
  return metadata.state.topology.nodes.size >= foundersOf(config);
}

/** The servers that a new cluster expects. */
export function foundersOf(config: ControlContext['config']): number {
  return config.founders ?? serversAmongSeeds(config);
}

/** Several seeds may be addresses of this node. They count as one. */
function serversAmongSeeds({ seeds, listen, advertise = [] }: ControlContext['config']): number {
  const others = seeds.filter((seed) => !listen.includes(seed) && !advertise.includes(seed)).length;
  return others < seeds.length ? others + 1 : others;
}

/** Raises the level as far as this node may, without the usual wait, if all members understand that level. */
export async function raiseLevelAtOnce(context: LevelContext): Promise<void> {
  const { config, metadata } = context;
  const { topology, level: present } = metadata.state;
  const level = understoodLevel(context);
  if (level > present && level === config.maxClusterLevel)
    await metadata.propose({ kind: 'level', level, nodes: topology.nodes.size });
}
