import type { ClusterNode } from '@flotilla/cluster';
import { METADATA_GROUP, type NodeMemory } from '@flotilla/routing';
import type { Application } from './application.js';

/** The zones and sizes of the computers. By default they have no labels and unlimited memory. */
export interface ComputerLayout {
  /** One letter for the zone of each computer, such as `aabc`. Further computers start from the first letter again. */
  readonly zones?: string;
  /** The name of a computer, and the replicas of data groups that it has room for. The others must suffice for all. */
  readonly small?: { readonly machine: string; readonly replicas: number };
}

/** Placement leaves this share of a quota unused. */
const HEADROOM = 0.2;

/** Such as `zone=a`; empty without zones. */
export function zoneOf({ zones }: ComputerLayout, computer: string): string {
  return zones === undefined ? '' : `zone=${zones[indexOf(computer) % zones.length]}`;
}

/** Such as `zone=a,rack=1`; empty without zones. Each zone numbers its racks from 1. */
export function rackOf(layout: ComputerLayout, computer: string): string {
  return layout.zones === undefined ? '' : `${zoneOf(layout, computer)},rack=${1 + (indexOf(computer) % 2)}`;
}

function indexOf(computer: string): number {
  return Number(/\d+/.exec(computer)?.[0] ?? 1) - 1;
}

/** The same application, on a node that reports the memory of its computer. */
export function withMemoryReports(application: Application, layout: ComputerLayout, computer: string): Application {
  return {
    ...application,
    open: (life) => {
      const instance = application.open(life);
      const started = (node: ClusterNode): void => {
        instance.started?.(node);
        node.measureMemory(() => memoryOf(layout, computer, node));
      };
      return { ...instance, started };
    },
  };
}

/** Each replica counts as 1,000 bytes. No write is refused for that, so workloads need not know of it. */
function memoryOf({ small }: ComputerLayout, computer: string, node: ClusterNode): NodeMemory {
  const bytes = 1_000;
  const held = node.groupStatuses().filter(({ group }) => group !== METADATA_GROUP);
  const limit = ((small?.replicas ?? 0) * bytes) / (1 - HEADROOM);
  return {
    quotas: computer === small?.machine ? [{ quota: 'data', used: held.length * bytes, limit }] : [],
    replicas: new Map(held.map(({ group }) => [group, new Map([['data', bytes]])])),
  };
}
