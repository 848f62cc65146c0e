import { utf8Encode } from '@flotilla/bytes';
import { METADATA_GROUP, vshardOfKey } from '@flotilla/routing';
import type { Timer } from '@flotilla/runtime';
import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import { survivalOf } from '../process/kills-and-pauses.js';
import { bringUp, takeAllDown, takeDown } from '../process/machines-down.js';
import { chosen, drawAction, drawLogUniform, wholeCluster } from '../fault-builders.js';

/** Splits stop at this many groups, since each one slows the run down. */
const GROUPS_MAX = 10;
/** The steps of a split: begin, fork, the child's first entry, route, release. */
const STEPS = 5;
/** Keys and hash tags of the key-value workload. */
const BUSY_KEYS = ['key 0', 'key 1', 'key 2', 'key 7', '{pair}', '{lock/job}'];

const drawAny: Fault['draw'] = drawAction({ target: wholeCluster, amount: (prng) => prng.integer(0, 1_000) });

/** Splits a group in half. */
export const split: Fault = {
  kind: 'split',
  family: 'membership',
  everyMs: 20_000,
  draw: drawAny,
  inject: (cluster, action) => {
    const group = groupToSplit(cluster, action);
    if (group === undefined) return;
    const done = cluster.admin.split(group).then(() => activeFaults(cluster).tookEffect(action));
    cluster.background(`split of group ${group}`, done);
  },
};

/** A vShard that clients use is split out and moved. */
export const migrate: Fault = {
  kind: 'migrate',
  family: 'membership',
  everyMs: 20_000,
  draw: drawAny,
  inject: (cluster, action) => {
    const node = chosen(action, [...cluster.nodes.values()])?.nodeId;
    if (node === undefined || cluster.groups.length >= GROUPS_MAX) return;
    const vshard = busyVshard(action);
    const done = cluster.admin.migrate(vshard, node).then(() => activeFaults(cluster).tookEffect(action));
    cluster.background(`migration of vShard ${vshard} to node ${node}`, done);
  },
};

/**
 * The power fails after one of the steps of a split: on the leader of group 0, the parent or the child, or everywhere.
 */
export const crashInSplit: Fault = {
  kind: 'crash-in-split',
  family: 'membership',
  everyMs: 20_000,
  draw: (scope, prng) => ({ ...drawAny(scope, prng), durationMs: drawLogUniform(prng, 1_000, 10_000) }),
  inject: (cluster, action) => {
    const parent = groupToSplit(cluster, action);
    const node = parent === undefined ? undefined : cluster.leader(parent)?.running;
    if (parent === undefined || node === undefined) return;
    // Each step is an entry in one of the three logs.
    let stepsLeft = action.amount % STEPS;
    let crash: Timer | undefined;
    const unobserve = node.observe({
      appliedTo: (group) => {
        const child = node.pendingSplits().find((pending) => pending.parent === parent)?.child;
        if (child === undefined) return;
        const groups = [METADATA_GROUP, parent, child];
        if (!groups.includes(group) || stepsLeft-- !== 0) return;
        crash = cluster.director.setTimer(action.amount % 11, () => cutPower(cluster, action, groups));
      },
    });
    activeFaults(cluster).undoLater(action, () => {
      unobserve();
      crash?.cancel();
      bringUp(cluster, action);
    });
    cluster.background(`split of group ${parent}`, cluster.admin.split(parent));
  },
  heal: undoFault,
};

function cutPower(cluster: SimulatedCluster, action: FaultAction, groups: readonly number[]): void {
  const group = chosen(action, [...groups, undefined]);
  const leader = group === undefined ? undefined : cluster.leader(group);
  if (leader === undefined) takeAllDown(cluster, action, (node, at) => node.powerCut(survivalOf(action, at)));
  else takeDown(cluster, action, leader, (node) => node.powerCut(survivalOf(action)));
}

function groupToSplit(cluster: SimulatedCluster, action: FaultAction): number | undefined {
  return cluster.groups.length >= GROUPS_MAX ? undefined : cluster.readyNode()?.routing().vshards[busyVshard(action)];
}

function busyVshard({ amount }: FaultAction): number {
  return vshardOfKey(utf8Encode(BUSY_KEYS[amount % BUSY_KEYS.length] ?? ''));
}
