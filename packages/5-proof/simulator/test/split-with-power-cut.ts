import { diskForksOf, type SessionLayer } from '@flotilla/cluster/internal';
import { delay } from '@flotilla/runtime';
import type { FilesCall } from '@flotilla/storage/memory';
import { defineFault } from '../src/faults/define-fault.js';
import type { Injection } from '../src/faults/injection.js';
import { drawPlan, INVARIANTS, Simulation, type SimulationResult, type Subject } from '../src/index.js';
import { defineInvariant } from '../src/invariants/define-invariant.js';
import { violated } from '../src/invariants/invariant.js';
import { FolderNode } from '../src/tenants/disk-nodes.js';
import type { SimulatedCluster } from '../src/world/simulated-cluster.js';
import type { SimulatedNode } from '../src/world/simulated-node.js';

/** How far one voter is in a split on disk (docs/internals/splits.md). */
export const SPLIT_STEPS = ['copying', 'begun', 'founding', 'founded', 'deleting'] as const;
export type SplitStep = (typeof SPLIT_STEPS)[number];

/** Who loses power. The storage calls of the parent's leader are counted, unless only a follower does. */
export type Victim = 'a follower' | 'the leader' | 'all voters';

/** What is split. */
export interface SplitTarget {
  readonly subject: Subject;
  /** The vShards that leave. */
  readonly vshards: readonly number[];
}

export interface SplitRun extends SimulationResult {
  /** The step of each counted storage call, until the power was cut. */
  readonly steps: readonly SplitStep[];
  readonly hasChild: boolean;
}

const [PARENT, CHILD] = [1, 2];
/** In virtual ms. A node removes the copy for a split that was aborted after 15 s. */
const TIMES = { split: 1_000, run: 4_000, shortOutage: 100, cleanUp: 20_000 };
const READS: ReadonlySet<FilesCall['operation']> = new Set(['readAt', 'list', 'size', 'close']);

/**
 * Splits the only data group of three voters under load, and cuts the power during one storage call. Runs are equal
 * until then. The number of the call also chooses which unsynced data survives, and whether the outage is short or
 * lasts until the clients stop.
 *
 * @param cutAt An index into the `steps` of a run without a cut
 */
export async function splitWithPowerCut(
  { subject, vshards }: SplitTarget,
  victim: Victim,
  cutAt?: number,
): Promise<SplitRun> {
  const steps: SplitStep[] = [];
  let hasChild = false;
  const inject = (fault: Injection): void => {
    const { cluster } = fault;
    const leader = cluster.leader(PARENT)!;
    const [asking, follower] = [...cluster.nodes.values()].filter((each) => each !== leader);
    const node = victim === 'a follower' ? follower! : leader;
    const isCut = ({ operation }: FilesCall): boolean => {
      const step = stepOf(node);
      if (step === undefined || READS.has(operation) || steps.push(step) - 1 !== cutAt) return false;
      if (victim === 'all voters') cluster.director.nextTurn(() => fault.cutAllPower(node));
      if (cutAt % 2 === 0) fault.after(TIMES.shortOutage, () => fault.heal());
      return true;
    };
    fault.crashAtDiskCall(node, isCut, fault.survival());
    cluster.background('split', asking!.node.split(PARENT, { vshards }));
  };
  const fault = defineFault({ kind: 'power-cut-in-a-split', family: 'process', everyMs: 1, inject });
  const plan = drawPlan(1, [], {
    mode: 'safety',
    nodes: 3,
    faultsMs: TIMES.run,
    config: { numGroups: 1, splitRequestsPerSecond: 0, compaction: { entries: 50 } },
    workload: { clients: 1, pauseMs: 100, keys: 3 },
  });
  const action = { number: cutAt ?? 0, atMs: TIMES.split, durationMs: 0, amount: (cutAt ?? 0) % 3, choice: 0 };
  const workload: Subject['workload'] = (context) => {
    const clients = subject.workload(context);
    const check = clients.check.bind(clients);
    clients.check = async () => {
      await check();
      await checkLeftovers(context.cluster);
      hasChild = context.cluster.groups.includes(CHILD);
    };
    return clients;
  };
  const result = await new Simulation(
    {
      ...plan,
      diskLatency: { kind: 'constant', ms: 1 },
      drawn: 1,
      actions: [{ ...action, kind: fault.kind, target: { kind: 'cluster' } }],
    },
    {
      subject: { ...subject, workload },
      faults: [fault],
      invariants: (bounds) => [...INVARIANTS(bounds), nothingKept()],
    },
  ).run();
  return { ...result, steps, hasChild };
}

/** Undefined once the node has nothing left to do for the split. */
function stepOf({ running }: SimulatedNode): SplitStep | undefined {
  if (running === undefined) return undefined;
  const machine = running.stateMachine(PARENT) as SessionLayer;
  if (!machine.splits.hasChild(CHILD)) return running.routing().groups.has(CHILD) ? 'begun' : 'copying';
  if (!running.groupStatuses().some(({ group }) => group === CHILD)) return 'founding';
  if (machine.heldFork !== undefined) return 'founded';
  return diskForksOf(machine)?.hasLeftovers === true ? 'deleting' : undefined;
}

const nothingKept = defineInvariant('no-leftovers', ({ on, fail }) => {
  on('cluster-event', ({ node, event }) => {
    if (event.name === 'group.files_kept') fail(`${node} has set the folder of group ${event.group} aside`);
  });
});

async function checkLeftovers(cluster: SimulatedCluster): Promise<void> {
  const leftovers = (): string[] => [...cluster.nodes.values()].flatMap(leftoversOf);
  if (leftovers().length > 0) await delay(cluster.director, TIMES.cleanUp);
  if (leftovers().length > 0) violated('no-leftovers', leftovers().join(', '));
}

/** Marks, folders of groups that do not exist, and the folders of vShards that belong to another group. */
function leftoversOf({ name, node, disk }: SimulatedNode): string[] {
  const { groups, vshards } = node.routing();
  const paths = [...disk.files.paths(), ...pathsIn(disk.tenantFiles)];
  const isLeftOver = (path: string): boolean => {
    const [, group, vshard] = /^machines\/(\d+)(?:\/tenants\/(\d+))?/.exec(path) ?? [];
    if (group === undefined) return path.startsWith('leaving/');
    return vshard === undefined ? !groups.has(Number(group)) : vshards[Number(vshard)] !== Number(group);
  };
  return paths.filter(isLeftOver).map((path) => `${name} still has ${path}`);
}

/** The paths of all files and folders below a folder. */
function pathsIn({ names }: FolderNode): string[] {
  return [...names.now].flatMap(([name, node]) => [
    name,
    ...(node instanceof FolderNode ? pathsIn(node).map((path) => `${name}/${path}`) : []),
  ]);
}
