import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { FaultAction } from '../fault.js';
import { DamagedDisks } from './damaged-disks.js';
import { LinkFaults } from './link-faults.js';

/** Tracks which actions keep a machine in some state. The state ends when the last action releases it. */
class Holds {
  readonly #held = new Map<number, Set<string>>();

  /** Records that an action holds a machine. */
  hold(action: number, machine: string): void {
    const machines = this.#held.get(action) ?? new Set();
    machines.add(machine);
    this.#held.set(action, machines);
  }

  /** Releases an action's machines, and returns those that no other action holds. */
  release(action: number): string[] {
    const machines = this.#held.get(action) ?? new Set();
    this.#held.delete(action);
    return [...machines].filter((machine) => !this.isHeld(machine));
  }

  isHeld(machine: string): boolean {
    for (const machines of this.#held.values()) if (machines.has(machine)) return true;
    return false;
  }
}

interface Drift {
  readonly action: number;
  readonly ppm: number;
}

/** Clock drifts caused by faults. The latest applies; without any, the clock has its natural drift. */
class Drifts {
  readonly #cluster: SimulatedCluster;
  readonly #natural = new Map<string, number>();
  readonly #drifts = new Map<string, Drift[]>();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  add(action: number, machine: string, ppm: number): void {
    const node = this.#cluster.node(machine);
    const drifts = this.#drifts.get(machine) ?? [];
    if (drifts.length === 0) this.#natural.set(machine, node.driftPpm);
    drifts.push({ action, ppm });
    this.#drifts.set(machine, drifts);
    this.#set(machine, ppm);
  }

  remove(action: number): void {
    for (const [machine, drifts] of this.#drifts) {
      const left = drifts.filter((drift) => drift.action !== action);
      if (left.length === drifts.length) continue;
      this.#drifts.set(machine, left);
      this.#set(machine, left.at(-1)?.ppm ?? this.#natural.get(machine) ?? 0);
    }
  }

  #set(machine: string, ppm: number): void {
    this.#cluster.node(machine).driftPpm = ppm;
    this.#cluster.fastestClock.follow(this.#cluster.nodes.values());
  }
}

/** The active faults of one cluster. */
export class ActiveFaults {
  readonly links: LinkFaults;
  /** Machines kept down. */
  readonly downs: Holds = new Holds();
  /** Machines whose process is kept paused. */
  readonly pauses: Holds = new Holds();
  /** Machines with a damaged disk. */
  readonly damage: DamagedDisks;
  /** Clocks that run too fast or too slow. */
  readonly drifts: Drifts;
  readonly #cluster: SimulatedCluster;
  readonly #counted = new Set<string>();
  readonly #undo = new Map<number, (() => void)[]>();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.links = new LinkFaults(cluster.network, (action) => this.tookEffect(action));
    this.damage = new DamagedDisks(cluster);
    this.drifts = new Drifts(cluster);
  }

  /** Counts a fault, the first time that its action has an effect. */
  tookEffect(action: Pick<FaultAction, 'number' | 'kind'>): void {
    const key = `${action.kind} ${action.number}`;
    if (this.#counted.has(key)) return;
    this.#counted.add(key);
    this.#cluster.injected(action.kind);
  }

  /** Registers a function that undoes a part of an action. */
  undoLater({ number }: Pick<FaultAction, 'number'>, undo: () => void): void {
    this.#undo.set(number, [...(this.#undo.get(number) ?? []), undo]);
  }

  /** Undoes the parts of an action, in order. Idempotent. */
  undo({ number }: Pick<FaultAction, 'number'>): void {
    const parts = this.#undo.get(number) ?? [];
    this.#undo.delete(number);
    for (const undo of parts) undo();
  }
}

const ACTIVE = new WeakMap<SimulatedCluster, ActiveFaults>();

/** Returns the active faults of a cluster. */
export function activeFaults(cluster: SimulatedCluster): ActiveFaults {
  let active = ACTIVE.get(cluster);
  if (active === undefined) ACTIVE.set(cluster, (active = new ActiveFaults(cluster)));
  return active;
}
