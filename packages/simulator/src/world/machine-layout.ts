import type { ClusterNode } from '@flotilla/cluster';
import { METADATA_GROUP, type NodeMemory } from '@flotilla/routing';
import type { Application } from './application.js';

/** The zones and sizes of the machines. By default they have no labels and unlimited memory. */
export interface MachineLayout {
  /** One letter for the zone of each machine, such as `aabc`. Further machines start from the first letter again. */
  readonly zones?: string;
  /** A machine with room for this many replicas of data groups. The others must be enough for all replicas. */
  readonly small?: { readonly machine: string; readonly replicas: number };
}

/** Placement leaves this share of a quota unused. */
const HEADROOM = 0.2;

/** Such as `zone=a`; empty without zones. */
export function zoneOf({ zones }: MachineLayout, machine: string): string {
  return zones === undefined ? '' : `zone=${zones[indexOf(machine) % zones.length]}`;
}

/** Such as `zone=a,rack=1`; empty without zones. Each zone numbers its racks from 1. */
export function rackOf(layout: MachineLayout, machine: string): string {
  return layout.zones === undefined ? '' : `${zoneOf(layout, machine)},rack=${1 + (indexOf(machine) % 2)}`;
}

function indexOf(machine: string): number {
  return Number(/\d+/.exec(machine)?.[0] ?? 1) - 1;
}

/** The same application, on a node that reports the memory of its machine. */
export function withMemoryReports(application: Application, layout: MachineLayout, machine: string): Application {
  return {
    open: (life) => {
      const instance = application.open(life);
      const started = (node: ClusterNode): void => {
        instance.started?.(node);
        node.measureMemory(() => memoryOf(layout, machine, node));
      };
      return { ...instance, started };
    },
  };
}

/** Each replica counts as 1,000 bytes. No write is refused for that, so workloads need not know of it. */
function memoryOf({ small }: MachineLayout, machine: string, node: ClusterNode): NodeMemory {
  const bytes = 1_000;
  const held = node.groupStatuses().filter(({ group }) => group !== METADATA_GROUP);
  const limit = ((small?.replicas ?? 0) * bytes) / (1 - HEADROOM);
  return {
    quotas: machine === small?.machine ? [{ quota: 'data', used: held.length * bytes, limit }] : [],
    replicas: new Map(held.map(({ group }) => [group, new Map([['data', bytes]])])),
  };
}
