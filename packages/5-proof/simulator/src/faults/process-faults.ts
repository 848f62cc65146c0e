import type { Prng } from '@flotilla/runtime/virtual';
import { type FilesCall, randomSurvival } from '@flotilla/storage/memory';
import type { SimulatedNode } from '../world/simulated-node.js';
import { defineFault, drawComputer, isUpAndNotPaused, computerFault, mayLoseData } from './define-fault.js';
import type { Fault, FaultScope, FaultTarget } from './fault.js';
import type { Injection } from './injection.js';

/** From a quick restart to an outage long enough for logs to be compacted. */
const DOWN_MS = [100, 30_000] as const;
/** How long a disk is missing, or how much later the other computers start. */
const LATE_MS = [500, 30_000] as const;
const family = 'process';

/** The kind of fault that downgrades a node. */
export const EARLIER_RELEASE = 'earlier-release';

export const PROCESS_FAULTS: readonly Fault[] = [
  // Pauses the process and its monotonic clock, like a suspended virtual computer. That counts as a clock fault.
  pausing({ kind: 'suspend', family: 'clock', everyMs: 10_000 }, 'stands-still'),
  // Pauses the process while its clock keeps running, like SIGSTOP.
  pausing({ kind: 'pause', family, everyMs: 5_000 }, 'goes-on'),
  // Kills the process and restarts it later. Peers see the connections close, and all writes survive.
  computerFault({
    kind: 'kill',
    family,
    everyMs: 6_000,
    lastsMs: DOWN_MS,
    inject: (fault, node) => fault.takeDown(node),
  }),
  // Peers are not notified, and each unsynced sector may or may not survive.
  computerFault({
    kind: 'power-cut',
    family,
    everyMs: 8_000,
    lastsMs: DOWN_MS,
    amount: drawSurvival,
    inject: (fault, node) => fault.takeDown(node, fault.survival()),
  }),
  // The computer vanishes for longer than the peers' idle timeout, which leaves half-open connections.
  computerFault({
    kind: 'half-open',
    family,
    everyMs: 15_000,
    lastsMs: [8_000, 60_000],
    inject: (fault, node) => fault.takeDown(node, 'all'),
  }),
  // Kills all processes at once, and restarts them together.
  defineFault({
    kind: 'kill-all',
    family,
    everyMs: 40_000,
    lastsMs: [50, 5_000],
    inject: (fault) => {
      for (const node of fault.cluster.nodes.values()) fault.takeDown(node);
    },
  }),
  // All computers lose their power at once: every write that was acknowledged must still be there.
  defineFault({
    kind: 'power-cut-all',
    family,
    everyMs: 40_000,
    lastsMs: [100, 5_000],
    amount: drawSurvival,
    inject: (fault) => fault.cutAllPower(),
  }),
  computerFault({ kind: 'restart', family, everyMs: 10_000, inject: restartGracefully }),
  // Restarts all nodes gracefully, one at a time, as in an upgrade.
  defineFault({
    kind: 'rolling-restart',
    family,
    everyMs: 40_000,
    lastsMs: [2_000, 20_000],
    inject: (fault) => {
      const nodes = [...fault.cluster.nodes.values()];
      const stepMs = fault.action.durationMs / nodes.length;
      for (const [at, node] of nodes.entries()) fault.after(at * stepMs, () => restartGracefully(fault, node));
    },
  }),
  // The process is killed and restarted, and the power fails during recovery.
  computerFault({
    kind: 'crash-during-start',
    family,
    everyMs: 12_000,
    lastsMs: [200, 10_000],
    amount: (prng) => prng.integer(1, 60),
    when: isUpAndNotPaused,
    inject: (fault, node) => {
      crashAtNthCall(fault, node, () => true);
      node.kill();
      fault.startAgain(node.name);
    },
  }),
  // The power fails during a call that changes the disk.
  computerFault({
    kind: 'crash-at-disk-call',
    family,
    everyMs: 8_000,
    lastsMs: [200, 10_000],
    amount: (prng) => prng.integer(1, 20),
    when: isUpAndNotPaused,
    inject: (fault, node) => crashAtNthCall(fault, node, changesDisk),
  }),
  // A computer loses its disk. Its old node must never vote again, and is replaced under a new id.
  computerFault({
    kind: 'wipe',
    family,
    everyMs: 40_000,
    when: mayLoseData,
    inject: (fault, node) => {
      fault.tookEffect();
      loseDisk(fault, node);
    },
  }),
  // All computers lose power. One loses its disk too and starts before the others. It must not found a second cluster.
  computerFault({
    kind: 'lost-disk-starts-first',
    family,
    everyMs: 60_000,
    target: drawSeed,
    lastsMs: LATE_MS,
    amount: drawSurvival,
    when: mayLoseData,
    inject: (fault, first) => {
      fault.cutAllPower(first);
      loseDisk(fault, first);
    },
  }),
  // A computer starts without its disk, as when a mount is late. Later it restarts with the disk, as its original node.
  computerFault({
    kind: 'disk-missing',
    family,
    everyMs: 60_000,
    target: drawSeed,
    lastsMs: LATE_MS,
    when: ({ isUp, name }, { active, cluster }) =>
      isUp && active.damage.computers.size === 0 && cluster.operator.canLose(name),
    inject: (fault, node) => {
      fault.takeDown(node, fault.survival());
      fault.cluster.startWithoutDisk(node.name);
      fault.onHeal(() => fault.cluster.returnDisk(node.name));
    },
  }),
  // All computers start without their disks and with `existingCluster`, so none may found a cluster. Then the disks
  // return.
  defineFault({
    kind: 'all-disks-missing',
    family,
    everyMs: 60_000,
    lastsMs: LATE_MS,
    amount: drawSurvival,
    inject: (fault) => {
      const { cluster, active, action } = fault;
      if (cluster.withoutDisk.size > 0 || active.damage.computers.size > 0) return;
      const started = [...cluster.nodes.values()].filter(({ life }) => life > 0);
      fault.cutAllPower();
      for (const { name } of started) {
        // A computer may be down already, and its other fault must not restart it now.
        active.downs.hold(action.number, name);
        cluster.startWithoutDisk(name, { existingCluster: true });
        fault.onHeal(() => cluster.returnDisk(name));
      }
    },
  }),
  // Downgrades a node to an earlier release for a while, unless the cluster level has been raised.
  computerFault({
    kind: EARLIER_RELEASE,
    family,
    everyMs: 40_000,
    lastsMs: [1_000, 60_000],
    when: ({ name }, { cluster }) =>
      !cluster.heldBack.has(name) &&
      ![...cluster.nodes.values()].some(({ running }) => running?.mayUse(cluster.earlierLevel + 1) === true),
    inject: (fault, node) => {
      const { heldBack } = fault.cluster;
      heldBack.add(node.name);
      restartGracefully(fault, node);
      fault.onHeal(() => {
        if (heldBack.delete(node.name)) restartGracefully(fault, node);
      });
    },
  }),
];

function pausing(kind: Pick<Fault, 'kind' | 'family' | 'everyMs'>, clock: 'goes-on' | 'stands-still'): Fault {
  return computerFault({
    ...kind,
    lastsMs: [100, 15_000],
    when: isUpAndNotPaused,
    inject: (fault, node) => {
      const { cluster, active, action } = fault;
      active.pauses.hold(action.number, node.name);
      node.pause(clock);
      fault.tookEffect();
      fault.onHeal(() => {
        for (const computer of active.pauses.release(action.number)) cluster.node(computer).resume();
      });
    },
  });
}

/** Draws the amount that `Injection.survival` reads. */
function drawSurvival(prng: Prng): number {
  return prng.integer(0, 4);
}

/** Often the smallest seed, which founds clusters. */
function drawSeed(scope: FaultScope, prng: Prng): FaultTarget {
  const [smallest = ''] = scope.nodes;
  return prng.chance(0.5) ? { kind: 'node', node: smallest } : drawComputer(scope, prng);
}

/** Stops a running node gracefully, and starts it again at once. */
function restartGracefully(fault: Injection, node: SimulatedNode): void {
  if (node.state !== 'running' || node.isPaused) return;
  fault.tookEffect();
  const { life } = node;
  const stopped = node.stop().then(() => {
    if (node.life === life) fault.startAgain(node.name);
  });
  fault.cluster.background(`restart of ${node.name}`, stopped);
}

/** Cuts the power during the `amount`th matching disk call. A random part of the unsynced data survives. */
function crashAtNthCall(fault: Injection, node: SimulatedNode, matches: (call: FilesCall) => boolean): void {
  const prng = fault.prng('survival');
  const survival = randomSurvival(() => prng.float());
  let calls = 0;
  fault.crashAtDiskCall(node, (call) => matches(call) && ++calls >= fault.action.amount, survival);
}

function changesDisk({ operation }: FilesCall): boolean {
  return operation !== 'readAt' && operation !== 'size' && operation !== 'list' && operation !== 'close';
}

function loseDisk({ active, cluster }: Injection, { name }: SimulatedNode): void {
  active.damage.note(name);
  cluster.operator.replace(name);
}
