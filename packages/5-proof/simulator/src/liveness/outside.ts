import type { Prng } from '@flotilla/runtime/virtual';
import { randomSurvival } from '@flotilla/storage/memory';
import { type Delay, uniformDelay } from '@flotilla/transport/memory';
import { faultOf } from '../faults/faults.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import type { Core } from './core.js';

/** The range of latencies of a `slow` computer (virtual ms). */
const SLOW_MS = [3_000, 9_000] as const;

/** The permanent fault of a computer outside the core. */
type Breakage = 'down' | 'without-power' | 'isolated' | 'deaf' | 'mute' | 'paused' | 'slow' | 'hung-disk';

const BREAKAGES: readonly Breakage[] = [
  'down',
  'without-power',
  'isolated',
  'deaf',
  'mute',
  'paused',
  'slow',
  'hung-disk',
];

/** An action number for each computer, distinct from those of the plan, so that its fault can be undone separately. */
function outsideNumber(cluster: SimulatedCluster, name: string): number {
  return -1 - cluster.names.indexOf(name);
}

/**
 * Breaks each computer outside the core until `healAll`. Returns whether groups need a write to notice: an idle leader
 * with a hung disk keeps leading.
 */
export function breakOutside(cluster: SimulatedCluster, core: Core, prng: Prng): boolean {
  let needsWrites = false;
  for (const name of core.outside) {
    const breakage = prng.pick(BREAKAGES);
    needsWrites ||= breakage === 'hung-disk';
    cluster.story.note(`outside the core from now on: ${breakage}`, { node: name });
    breakComputer(cluster, cluster.node(name), breakage, core.inside, prng.fork(name));
  }
  return needsWrites;
}

function breakComputer(
  cluster: SimulatedCluster,
  node: SimulatedNode,
  breakage: Breakage,
  inside: readonly string[],
  prng: Prng,
): void {
  const { network } = cluster;
  switch (breakage) {
    case 'down':
      return node.kill();
    case 'without-power':
      return node.powerCut(randomSurvival(() => prng.float()));
    case 'isolated':
      return network.isolate(node.name);
    case 'deaf':
      for (const other of inside) network.cut(other, node.name);
      return;
    case 'mute':
      for (const other of inside) network.cut(node.name, other);
      return;
    case 'paused':
      return node.pause();
    case 'slow':
      for (const other of inside) {
        network.setLatency(uniformDelay(...SLOW_MS), other, node.name);
        network.setLatency(uniformDelay(...SLOW_MS), node.name, other);
      }
      return;
    case 'hung-disk':
      return void faultOf('hanging-sync').inject(cluster, {
        number: outsideNumber(cluster, node.name),
        atMs: 0,
        kind: 'hanging-sync',
        target: { kind: 'node', node: node.name },
        durationMs: 0,
        amount: 0,
        choice: 0,
      });
  }
}

/** Restores all links and disks, resumes paused computers, and starts those that are down. */
export function healAll(cluster: SimulatedCluster, latency: Delay): void {
  const { nodes, network } = cluster;
  network.restore();
  network.setLatency(latency);
  for (const node of nodes.values()) {
    node.disk.relieve(outsideNumber(cluster, node.name));
    node.resume();
    if (!node.isUp) cluster.background(`start of ${node.name}`, node.start());
  }
}
