import { delay } from '@flotilla/runtime';
import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { SimulatedNode } from '../../world/simulated-node.js';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import {
  chosen,
  drawAction,
  drawLeader,
  drawMachine,
  drawNamedMachine,
  targetMachine,
  wholeCluster,
} from '../fault-builders.js';

/** Maximum number of machines added during a run. */
const MORE_MACHINES_MAX = 2;
/** Removals must leave enough members for groups of three voters. */
const MEMBERS_LEFT_MIN = 3;
const POLL_MS = 250;
const POLLS_MAX = 160;

/** A new machine joins as a learner, and becomes a voter in groups that lack one. */
export const join: Fault = {
  kind: 'join',
  family: 'membership',
  everyMs: 30_000,
  draw: drawAction({ target: wholeCluster }),
  inject: (cluster, action) => {
    const node = newMachine(cluster);
    if (node === undefined) return;
    const joined = startNew(node).then(() => activeFaults(cluster).tookEffect(action));
    cluster.background(`join of ${node.name}`, joined);
  },
};

/** A new machine joins and soon dies permanently. An operator removes it. */
export const shortVisit: Fault = {
  kind: 'short-visit',
  family: 'membership',
  everyMs: 40_000,
  draw: drawAction({ target: wholeCluster, lastsMs: [10, 5_000] }),
  inject: (cluster, action) => {
    const active = activeFaults(cluster);
    // A second dead voter would leave no room for other faults.
    if (!cluster.groups.every((group) => cluster.leaderOf(group) !== undefined) || !cluster.operator.isIdle) return;
    if (active.damage.machines.size + cluster.withoutDisk.size + cluster.visitors.size > 0) return;
    const { name } = cluster.addMachine(`visitor-${action.number}`);
    cluster.visitors.add(name);
    cluster.background(`start of ${name}`, cluster.node(name).start());
    active.undoLater(action, () => {
      cluster.abandon(name);
      active.tookEffect(action);
    });
  },
  heal: undoFault,
};

/** Removes a member, which then rejoins with an empty disk and a new id. */
export const remove: Fault = {
  kind: 'remove',
  family: 'membership',
  everyMs: 30_000,
  draw: drawAction({ target: drawNamedMachine }),
  inject: removeTarget,
};

/** Like `remove`, for the leader of a group. */
export const removeLeader: Fault = {
  kind: 'remove-leader',
  family: 'membership',
  everyMs: 30_000,
  draw: drawAction({ target: drawLeader }),
  inject: removeTarget,
};

/** A new machine joins and replaces a member, with one joint change per group. */
export const replace: Fault = {
  kind: 'replace',
  family: 'membership',
  everyMs: 40_000,
  draw: drawAction({ target: drawMachine }),
  inject: (cluster, action) => {
    const old = targetMachine(cluster, action.target)?.nodeId;
    const node = old === undefined ? undefined : spareMachine(cluster);
    if (node === undefined || old === undefined) return;
    const replaced = (async () => {
      await startNew(node);
      const fresh = node.nodeId;
      if (fresh === undefined || fresh === old) return;
      await cluster.admin.members.replace(old, fresh);
      activeFaults(cluster).tookEffect(action);
    })();
    cluster.background(`replacement of node ${old}`, replaced);
  },
};

/** The removal of a member starts and is then cancelled. */
export const calledOffRemoval: Fault = {
  kind: 'called-off-removal',
  family: 'membership',
  everyMs: 30_000,
  draw: drawAction({ target: drawNamedMachine, lastsMs: [10, 2_000] }),
  inject: (cluster, action) => {
    const id = targetMachine(cluster, action.target)?.nodeId;
    // With fewer than four members there is no replacement, so the removal would not start.
    if (id === undefined || !cluster.operator.isIdle || activeMembers(cluster) <= MEMBERS_LEFT_MIN) return;
    cluster.background(`removal of node ${id}`, cluster.admin.members.remove(id));
    const kept = (async () => {
      await delay(cluster.director, action.durationMs);
      await cluster.admin.members.keep(id);
      activeFaults(cluster).tookEffect(action);
    })();
    cluster.background(`call of node ${id} to stay`, kept);
  },
};

/** Triggers a sweep of the rebalancer. */
export const rebalance: Fault = {
  kind: 'rebalance',
  family: 'membership',
  everyMs: 5_000,
  draw: drawAction({ target: wholeCluster }),
  inject: (cluster, action) => {
    const done = cluster.admin.rebalance().then(() => activeFaults(cluster).tookEffect(action));
    cluster.background('rebalance', done);
  },
};

/** Transfers the leadership of a group to another voter. */
export const transfer: Fault = {
  kind: 'transfer',
  family: 'membership',
  everyMs: 3_000,
  draw: drawAction({ target: drawLeader }),
  inject: (cluster, action) => {
    const { target } = action;
    const leader = targetMachine(cluster, target);
    if (target.kind !== 'leader' || leader?.running === undefined) return;
    const { members } = leader.running.groupStatus(target.group);
    const to = chosen(
      action,
      members.filter((id) => id !== leader.nodeId),
    );
    if (to === undefined) return;
    const done = cluster.admin.transfer(target.group, to).then(() => activeFaults(cluster).tookEffect(action));
    cluster.background(`transfer of group ${target.group} to node ${to}`, done);
  },
};

function removeTarget(cluster: SimulatedCluster, action: FaultAction): void {
  const id = targetMachine(cluster, action.target)?.nodeId;
  if (id === undefined || !cluster.operator.isIdle) return;
  const removed = (async () => {
    await makeRoom(cluster);
    // The node that is asked may be the one being removed, and may never answer.
    cluster.background(`removal of node ${id}`, cluster.admin.members.remove(id));
    if (await pollUntil(cluster, () => isRemoved(cluster, id))) activeFaults(cluster).tookEffect(action);
  })();
  cluster.background(`removal of node ${id}`, removed);
}

/** Adds a machine first if a removal would leave too few members. */
async function makeRoom(cluster: SimulatedCluster): Promise<void> {
  if (activeMembers(cluster) > MEMBERS_LEFT_MIN) return;
  const node = newMachine(cluster);
  if (node === undefined) return;
  await startNew(node);
  // The node that is asked must already know the new member.
  await pollUntil(cluster, () => activeMembers(cluster) > MEMBERS_LEFT_MIN);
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

function activeMembers(cluster: SimulatedCluster): number {
  const members = cluster.readyNode()?.topology().nodes.values() ?? [];
  return [...members].filter(({ state }) => state === 'active').length;
}

/** Adds a machine, unless the limit is reached. */
function newMachine(cluster: SimulatedCluster): SimulatedNode | undefined {
  if (cluster.names.length >= cluster.endpoints.length + MORE_MACHINES_MAX) return undefined;
  return cluster.addMachine();
}

/** A member without replicas, or else a new machine. */
function spareMachine(cluster: SimulatedCluster): SimulatedNode | undefined {
  for (const node of cluster.nodes.values()) {
    const { running } = node;
    if (running?.lifecycle.phase === 'ready' && running.groupStatuses().length === 0) return node;
  }
  return newMachine(cluster);
}

/** Starts a machine, and resolves when its node is ready. */
async function startNew(node: SimulatedNode): Promise<void> {
  await node.start();
  await node.running?.whenReady();
}
