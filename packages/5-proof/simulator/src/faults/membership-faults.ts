import { utf8Encode } from '@flotilla/bytes/internal';
import { METADATA_GROUP, vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { defineFault, drawLeader, drawNamedComputer, isListening, lasting, computerFault } from './define-fault.js';
import type { Fault, FaultAction } from './fault.js';
import type { Injection } from './injection.js';

/** Maximum number of computers added during a run. */
const MORE_COMPUTERS_MAX = 2;
/** Removals must leave enough members for groups of three voters. */
const MEMBERS_LEFT_MIN = 3;
const POLL_MS = 250;
const POLLS_MAX = 160;
/** Splits stop at this many groups, since each one slows the run down. */
const GROUPS_MAX = 10;
/** The steps of a split: begin, fork, the child's first entry, route, release. */
const SPLIT_STEPS = 5;
/** Keys and hash tags of the key-value workload. */
const BUSY_KEYS = ['key 0', 'key 1', 'key 2', 'key 7', '{pair}', '{lock/job}'];
const family = 'membership';

export const MEMBERSHIP_FAULTS: readonly Fault[] = [
  // A new computer joins as a learner, and becomes a voter in groups that lack one.
  defineFault({
    kind: 'join',
    family,
    everyMs: 30_000,
    inject: (fault) => {
      const node = newComputer(fault.cluster);
      if (node !== undefined) fault.countWhenDone(`join of ${node.name}`, startNew(node));
    },
  }),
  // Removes a member, which then rejoins with an empty disk and a new id.
  computerFault({ kind: 'remove', family, everyMs: 30_000, target: drawNamedComputer, inject: removeMember }),
  computerFault({ kind: 'remove-leader', family, everyMs: 30_000, target: drawLeader, inject: removeMember }),
  // A new computer joins and replaces a member, with one joint change per group.
  computerFault({
    kind: 'replace',
    family,
    everyMs: 40_000,
    inject: ({ cluster, tookEffect }, { nodeId: old }) => {
      const node = old === undefined ? undefined : spareComputer(cluster);
      if (node === undefined || old === undefined) return;
      const replace = async (): Promise<void> => {
        await startNew(node);
        if (node.nodeId === undefined || node.nodeId === old) return;
        await cluster.admin.members.replace(old, node.nodeId);
        tookEffect();
      };
      cluster.background(`replacement of node ${old}`, replace());
    },
  }),
  // Transfers the leadership of a group to another voter.
  computerFault({
    kind: 'transfer',
    family,
    everyMs: 3_000,
    target: drawLeader,
    when: isListening,
    inject: (fault, leader) => {
      const { target } = fault.action;
      if (target.kind !== 'leader') return;
      const { group } = target;
      const to = fault.choose(leader.node.groupStatus(group).members.filter((id) => id !== leader.nodeId));
      if (to === undefined) return;
      fault.countWhenDone(`transfer of group ${group} to node ${to}`, fault.cluster.admin.transfer(group, to));
    },
  }),
  // A new computer joins and soon dies permanently. An operator removes it.
  defineFault({
    kind: 'short-visit',
    family,
    everyMs: 40_000,
    lastsMs: [10, 5_000],
    inject: (fault) => {
      const { cluster, active, action } = fault;
      // A second dead voter would leave no room for other faults.
      if (!cluster.groups.every((group) => cluster.leaderOf(group) !== undefined) || !cluster.operator.isIdle) return;
      if (active.damage.computers.size + cluster.withoutDisk.size + cluster.visitors.size > 0) return;
      const { name } = cluster.addComputer(`visitor-${action.number}`);
      cluster.visitors.add(name);
      fault.startAgain(name);
      fault.onHeal(() => {
        cluster.abandon(name);
        fault.tookEffect();
      });
    },
  }),
  // The removal of a member starts and is then cancelled.
  computerFault({
    kind: 'called-off-removal',
    family,
    everyMs: 30_000,
    target: drawNamedComputer,
    lastsMs: [10, 2_000],
    inject: (fault, { nodeId: id }) => {
      const { cluster, action } = fault;
      // With fewer than four members there is no replacement, so the removal would not start.
      if (id === undefined || !cluster.operator.isIdle || !hasSpareMember(cluster)) return;
      cluster.background(`removal of node ${id}`, cluster.admin.members.remove(id));
      const kept = delay(cluster.director, action.durationMs).then(() => cluster.admin.members.keep(id));
      fault.countWhenDone(`cancelling the removal of node ${id}`, kept);
    },
  }),
  // Triggers a sweep of the rebalancer.
  defineFault({
    kind: 'rebalance',
    family,
    everyMs: 5_000,
    inject: (fault) => fault.countWhenDone('rebalance', fault.cluster.admin.rebalance()),
  }),
  // Splits a group in half.
  splitFault('split', (fault) => {
    const group = groupToSplit(fault);
    if (group !== undefined) fault.countWhenDone(`split of group ${group}`, fault.cluster.admin.split(group));
  }),
  // A vShard that clients use is split out and moved.
  splitFault('migrate', (fault) => {
    const { cluster, action } = fault;
    const node = fault.choose([...cluster.nodes.values()])?.nodeId;
    if (node === undefined) return;
    const vshard = busyVshard(action);
    fault.countWhenDone(`migration of vShard ${vshard} to node ${node}`, cluster.admin.migrate(vshard, node));
  }),
  lasting(1_000, 10_000, splitFault('crash-in-split', crashInSplit)),
];

function splitFault(kind: string, inject: (fault: Injection) => void): Fault {
  return defineFault({
    kind,
    family,
    everyMs: 20_000,
    amount: (prng) => prng.integer(0, 1_000),
    inject: (fault) => {
      if (fault.cluster.groups.length < GROUPS_MAX) inject(fault);
    },
  });
}

/** The power fails after one step of a split: on the leader of group 0, the parent or the child, or everywhere. */
function crashInSplit(fault: Injection): void {
  const { cluster, action } = fault;
  const parent = groupToSplit(fault);
  const node = parent === undefined ? undefined : cluster.leader(parent)?.running;
  if (parent === undefined || node === undefined) return;
  const cutPower = (groups: readonly number[]): void => {
    const group = fault.choose([...groups, undefined]);
    const leader = group === undefined ? undefined : cluster.leader(group);
    if (leader === undefined) fault.cutAllPower();
    else fault.takeDown(leader, fault.survival());
  };
  // Each step is an entry in one of the three logs.
  let stepsLeft = action.amount % SPLIT_STEPS;
  const unobserve = node.observe({
    appliedTo: (group) => {
      const child = node.pendingSplits().find((pending) => pending.parent === parent)?.child;
      if (child === undefined) return;
      const groups = [METADATA_GROUP, parent, child];
      if (groups.includes(group) && stepsLeft-- === 0) fault.after(action.amount % 11, () => cutPower(groups));
    },
  });
  fault.onHeal(unobserve);
  cluster.background(`split of group ${parent}`, cluster.admin.split(parent));
}

function groupToSplit({ cluster, action }: Injection): number | undefined {
  return cluster.readyNode()?.routing().vshards[busyVshard(action)];
}

function busyVshard({ amount }: FaultAction): number {
  return vshardOfKey(utf8Encode(BUSY_KEYS[amount % BUSY_KEYS.length] ?? ''));
}

function removeMember({ cluster, tookEffect }: Injection, { nodeId: id }: SimulatedNode): void {
  if (id === undefined || !cluster.operator.isIdle) return;
  const remove = async (): Promise<void> => {
    await makeRoom(cluster);
    // The node that is asked may be the one being removed, and may never answer.
    cluster.background(`removal of node ${id}`, cluster.admin.members.remove(id));
    if (await pollUntil(cluster, () => isRemoved(cluster, id))) tookEffect();
  };
  cluster.background(`removal of node ${id}`, remove());
}

/** Adds a computer first if a removal would leave too few members. */
async function makeRoom(cluster: SimulatedCluster): Promise<void> {
  if (hasSpareMember(cluster)) return;
  const node = newComputer(cluster);
  if (node === undefined) return;
  await startNew(node);
  // The node that is asked must already know the new member.
  await pollUntil(cluster, () => hasSpareMember(cluster));
}

/** Resolves to true once the condition holds, or to false after a timeout. */
async function pollUntil(cluster: SimulatedCluster, condition: () => boolean): Promise<boolean> {
  for (let polls = 0; polls < POLLS_MAX; polls++) {
    if (condition()) return true;
    await delay(cluster.director, POLL_MS);
  }
  return condition();
}

function isRemoved(cluster: SimulatedCluster, id: number): boolean {
  const nodes = cluster.readyNode()?.topology().nodes;
  return nodes !== undefined && (nodes.get(id)?.state ?? 'decommissioned') === 'decommissioned';
}

function hasSpareMember(cluster: SimulatedCluster): boolean {
  const members = cluster.readyNode()?.topology().nodes.values() ?? [];
  return [...members].filter(({ state }) => state === 'active').length > MEMBERS_LEFT_MIN;
}

/** Adds a computer, unless the limit is reached. */
function newComputer(cluster: SimulatedCluster): SimulatedNode | undefined {
  if (cluster.names.length >= cluster.endpoints.length + MORE_COMPUTERS_MAX) return undefined;
  return cluster.addComputer();
}

/** A member without replicas, or else a new computer. */
function spareComputer(cluster: SimulatedCluster): SimulatedNode | undefined {
  for (const node of cluster.nodes.values()) {
    const { running } = node;
    if (running?.lifecycle.phase === 'ready' && running.groupStatuses().length === 0) return node;
  }
  return newComputer(cluster);
}

/** Starts a computer, and resolves when its node is ready. */
async function startNew(node: SimulatedNode): Promise<void> {
  await node.start();
  await node.running?.whenReady();
}
