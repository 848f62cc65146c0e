import type { SimulatedNode } from '../world/simulated-node.js';
import { computerFault, defineFault, mayLoseData } from './define-fault.js';
import type { Fault } from './fault.js';
import type { Injection } from './injection.js';

const family = 'process';
/** Long enough for an election and a few writes, also in a quarter of it. */
const LASTS_MS = [4_000, 30_000] as const;

export const FOLDER_FAULTS: readonly Fault[] = [
  // All computers lose power, and all seeds but one start without their disks. They must not found a second cluster.
  defineFault({
    kind: 'most-disks-missing',
    family,
    everyMs: 60_000,
    lastsMs: LASTS_MS,
    inject: (fault) => {
      const { cluster, active, action } = fault;
      const seeds = [...cluster.nodes.values()].filter(({ address }) => cluster.endpoints.includes(address));
      if (cluster.withoutDisk.size > 0 || active.damage.computers.size > 0) return;
      if (seeds.length < 3 || seeds.some(({ nodeId }) => nodeId === undefined)) return;
      fault.cutAllPower();
      // A computer may be down already, and its other fault must not restart it now.
      for (const name of cluster.names) active.downs.hold(action.number, name);
      for (const { name } of seeds.slice(0, -1)) {
        cluster.startWithoutDisk(name);
        fault.onHeal(() => cluster.returnDisk(name));
      }
    },
  }),
  // A computer restarts from an old copy of its disk, while the others go on.
  oldCopy('old-copy', (fault, node, putBack) => {
    fault.after(fault.action.durationMs / 2, () => {
      if (putBack()) fault.startAgain(node.name);
    });
  }),
  // A second computer misses writes. Then all go down, and only it and the old copy start. They must elect no leader.
  oldCopy('old-copy-starts-first', (fault, node, putBack) => {
    const { cluster, active, action } = fault;
    const lagging = fault.choose([...cluster.nodes.values()].filter((other) => other !== node));
    if (lagging === undefined) return;
    fault.takeDown(lagging);
    fault.after(action.durationMs / 2, () => {
      if (!putBack()) return;
      const first = active.downs.release(action.number);
      for (const other of cluster.nodes.values()) fault.takeDown(other);
      for (const name of [node.name, ...first]) fault.startAgain(name);
    });
  }),
];

/** @param inject Its `putBack` returns whether the fault model has allowed it to put the copy back */
function oldCopy(kind: string, inject: (fault: Injection, node: SimulatedNode, putBack: () => boolean) => void): Fault {
  const isAllowed = (node: SimulatedNode, fault: Injection): boolean =>
    node.state === 'running' && fault.active.damage.computers.size === 0 && mayLoseData(node, fault);
  return computerFault({
    kind,
    family,
    everyMs: 60_000,
    lastsMs: LASTS_MS,
    when: (node, fault) => node.nodeId !== undefined && isAllowed(node, fault),
    inject: (fault, node) => {
      const { life } = node;
      const putBack = node.copyDisk();
      inject(fault, node, () => {
        // Running peers refuse a copy that lacks a start, as they do a node that runs twice.
        if (node.life !== life || !isAllowed(node, fault)) return false;
        putBack();
        fault.active.damage.note(node.name);
        node.disk.isDamaged = false;
        fault.tookEffect();
        return true;
      });
    },
  });
}
