import { Prng } from '@flotilla/runtime/virtual';
import { drawFaults } from '../faults/draw-faults.js';
import type { Fault, FaultScope } from '../faults/fault.js';
import type { ComputerLayout } from '../world/computer-layout.js';
import { burstTime, drawBursts, timeInBursts } from './bursts.js';
import type { PlannedConfig, PlannedDelay, SimulationMode, SimulationPlan, WorkloadPlan } from './simulation-plan.js';
import type { PlannedStart } from '../world/simulated-cluster.js';

/** Parts of a plan that the caller sets instead of the seed. */
export interface PlanOverrides {
  readonly mode?: SimulationMode | undefined;
  readonly nodes?: number | undefined;
  /** Activates exactly these fault kinds instead of a random subset. An empty list means no faults. */
  readonly faults?: readonly string[] | undefined;
  /** Duration of the faults, in virtual ms. */
  readonly faultsMs?: number | undefined;
  readonly config?: PlannedConfig;
  readonly layout?: ComputerLayout;
  readonly workload?: Partial<WorkloadPlan>;
}

/** One run in this many checks liveness. */
const LIVENESS_ONE_IN = 4;

/** Draws the plan of a seed. Each part has its own random stream, so overriding one does not change the others. */
export function drawPlan(seed: number, faults: readonly Fault[], overrides: PlanOverrides = {}): SimulationPlan {
  const prng = new Prng(`${seed}/plan`);
  const shape = prng.fork('shape');
  const mode = overrides.mode ?? (shape.integer(0, LIVENESS_ONE_IN) === 0 ? 'liveness' : 'safety');
  const drawnNodes = shape.pick([1, 3, 3, 3, 4, 5, 5]);
  const nodes =
    overrides.nodes ?? (mode === 'liveness' && overrides.mode === undefined ? Math.max(3, drawnNodes) : drawnNodes);
  const drawn = drawConfig(prng.fork('config'), nodes, mode);
  const config = {
    ...drawn,
    compaction: { ...drawn.compaction, logPercent: prng.fork('log').pick([0, 0, 50, 400]) },
    leaseReads: drawLeaseReads(prng.fork('lease'), drawn),
    ...drawRebalancing(prng.fork('rebalancing')),
    ...overrides.config,
  };
  const named = overrides.faults;
  const workload = drawWorkload(prng.fork('workload'));
  const faultsMs = overrides.faultsMs ?? drawDuration(prng.fork('duration'), workload);
  const bursts = drawBursts(prng.fork('bursts'));
  const scope: FaultScope = {
    nodes: Array.from({ length: nodes }, (_, at) => `n${at + 1}`),
    groups: 1 + (config.numGroups ?? 1),
    durationMs: burstTime(faultsMs, bursts),
  };
  const actions = drawFaults(scope, prng.fork('faults'), {
    faults: named === undefined ? faults : faults.filter(({ kind }) => named.includes(kind)),
    inPlay: named === undefined ? 'some' : 'all',
    trustedClocks: config.leaseReads === true,
  }).map((action) => ({ ...action, atMs: timeInBursts(action.atMs, bursts) }));
  return {
    seed,
    mode,
    nodes,
    starts: drawStarts(prng.fork('starts'), nodes),
    config,
    layout: overrides.layout ?? drawLayout(prng.fork('layout'), nodes),
    segmentBytes: prng.fork('segments').pick([8_192, 16_384, 65_536]),
    latency: drawLatency(prng.fork('latency')),
    diskLatency: drawDiskLatency(prng.fork('disk')),
    driftPpmMax: prng.fork('drift').pick([0, 0, 100, 1_000, 20_000]),
    workload: { ...workload, ...overrides.workload },
    faultsMs,
    drawn: actions.length,
    actions,
  };
}

/** Keeps only the actions with these numbers. */
export function onlyActions(plan: SimulationPlan, numbers: readonly number[]): SimulationPlan {
  return { ...plan, actions: plan.actions.filter(({ number }) => numbers.includes(number)) };
}

/** Keys that expire keep their groups busy with checkpoints, so such runs are shorter for the same processor time. */
function drawDuration(prng: Prng, { expiringKeys }: WorkloadPlan): number {
  return prng.pick([60_000, 120_000, 240_000, 360_000]) * (expiringKeys === 0 ? 1 : 0.75);
}

/** The computers of a new cluster start at different times, and may lose their disks before the cluster exists. */
function drawStarts(prng: Prng, nodes: number): PlannedStart[] {
  const spreadMs = prng.pick([0, 0, 100, 2_000, 20_000]);
  return Array.from({ length: nodes }, () => {
    const atMs = Math.floor(prng.float() * spreadMs);
    const isLost = prng.chance(0.2);
    const diskLostAfterMs = Math.floor(prng.float() * spreadMs);
    return isLost ? { atMs, diskLostAfterMs } : { atMs };
  });
}

function drawConfig(prng: Prng, nodes: number, mode: SimulationMode): PlannedConfig {
  const tickMs = prng.pick([50, 100, 100, 100, 200]);
  const heartbeatMs = tickMs * prng.pick([1, 1, 2]);
  const electionTimeoutMs = tickMs * prng.pick([10, 10, 20]);
  const isLiveness = mode === 'liveness';
  return {
    numGroups: prng.integer(1, 5),
    replicationFactor: nodes === 5 ? prng.pick([3, 5]) : 3,
    tickMs,
    heartbeatMs,
    electionTimeoutMs,
    preVote: isLiveness || prng.chance(0.9),
    checkQuorum: isLiveness || prng.chance(0.9),
    snapshotChunkBytes: prng.pick([1_024, 4_096, 65_536]),
    compaction: { entries: prng.pick([1, 3, 10, 50, 1_000]) },
    limits: drawLimits(prng),
  };
}

/** Zones matter only if there is a choice of computers. */
function drawLayout(prng: Prng, nodes: number): ComputerLayout {
  return nodes > 3 && prng.chance(0.3) ? { zones: prng.pick(['abc', 'aabc', 'aaabc', 'aabb']) } : {};
}

/** Lease reads need check-quorum and clocks with little drift, so such a run has no clock faults. */
function drawLeaseReads(prng: Prng, { preVote, checkQuorum }: PlannedConfig): boolean {
  return preVote === true && checkQuorum === true && prng.chance(0.15);
}

/** Often much shorter than the defaults, so that a node that is down for a while counts as dead and is replaced. */
function drawRebalancing(prng: Prng): PlannedConfig {
  return {
    rebalanceIntervalMs: prng.pick([1_000, 5_000, 30_000]),
    replaceDeadAfterMs: prng.pick([0, 10_000, 30_000, 600_000]),
    splitRequestsPerSecond: prng.pick([2, 2_000, 2_000]),
  };
}

function drawLimits(prng: Prng): NonNullable<PlannedConfig['limits']> {
  if (prng.chance(0.5)) return {};
  return {
    messageBytesMax: prng.pick([256, 4_096, 65_536]),
    inflightMessagesMax: prng.pick([1, 2, 8, 64]),
    applyEntriesMax: prng.pick([1, 7, 512]),
  };
}

function drawLatency(prng: Prng): PlannedDelay {
  switch (prng.integer(0, 4)) {
    case 0:
      return { kind: 'constant', ms: prng.pick([0, 1, 5]) };
    case 1:
      return { kind: 'uniform', minMs: 0, maxMs: prng.pick([2, 10, 50]) };
    default:
      return { kind: 'exponential', minMs: 0.1, meanMs: prng.pick([1, 5, 20]), maxMs: 200 };
  }
}

function drawDiskLatency(prng: Prng): PlannedDelay {
  if (prng.chance(0.3)) return { kind: 'none' };
  return { kind: 'exponential', minMs: 0.1, meanMs: prng.pick([0.5, 3, 15]), maxMs: 200 };
}

function drawWorkload(prng: Prng): WorkloadPlan {
  const clients = prng.integer(1, 5);
  return {
    clients,
    pauseMs: Math.round((clients * 1_000) / drawRate(prng)),
    keys: prng.pick([1, 3, 10]),
    valueBytes: prng.pick([16, 16, 512]),
    expiringKeys: prng.pick([0, 0, 2, 8]),
    oneAddress: prng.chance(1 / 3),
    jobQueue: prng.chance(0.4),
    fullQuota: prng.chance(0.3),
    lateBytes: prng.fork('late bytes').chance(0.3),
    tenants: prng.fork('tenants').chance(0.2),
  };
}

/** Operations per second of all clients together. Most runs have few, since idle virtual time is cheap. */
function drawRate(prng: Prng): number {
  const draw = prng.float();
  if (draw < 0.7) return prng.pick([1, 2, 4]);
  return draw < 0.9 ? prng.pick([8, 16]) : prng.pick([40, 80]);
}
