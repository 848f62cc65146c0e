import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { FaultAction } from '../fault.js';
import { DamagedDisks } from './damaged-disks.js';
import { LinkFaults } from './link-faults.js';

/** Tracks which actions keep a computer in some state. The state ends when the last action releases it. */
class Holds {
  readonly #held = new Map<number, Set<string>>();

  /** Records that an action holds a computer. */
  hold(action: number, computer: string): void {
    const computers = this.#held.get(action) ?? new Set();
    computers.add(computer);
    this.#held.set(action, computers);
  }

  /** Releases an action's computers, and returns those that no other action holds. */
  release(action: number): string[] {
    const computers = this.#held.get(action) ?? new Set();
    this.#held.delete(action);
    return [...computers].filter((computer) => !this.isHeld(computer));
  }

  isHeld(computer: string): boolean {
    for (const computers of this.#held.values()) if (computers.has(computer)) return true;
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

  add(action: number, computer: string, ppm: number): void {
    const node = this.#cluster.node(computer);
    const drifts = this.#drifts.get(computer) ?? [];
    if (drifts.length === 0) this.#natural.set(computer, node.driftPpm);
    drifts.push({ action, ppm });
    this.#drifts.set(computer, drifts);
    this.#set(computer, ppm);
  }

  remove(action: number): void {
    for (const [computer, drifts] of this.#drifts) {
      const left = drifts.filter((drift) => drift.action !== action);
      if (left.length === drifts.length) continue;
      this.#drifts.set(computer, left);
      this.#set(computer, left.at(-1)?.ppm ?? this.#natural.get(computer) ?? 0);
    }
  }

  #set(computer: string, ppm: number): void {
    this.#cluster.node(computer).driftPpm = ppm;
    this.#cluster.fastestClock.follow(this.#cluster.nodes.values());
  }
}

/** The active faults of one cluster. */
export class ActiveFaults {
  readonly links: LinkFaults;
  /** Computers kept down. */
  readonly downs: Holds = new Holds();
  /** Computers whose process is kept paused. */
  readonly pauses: Holds = new Holds();
  /** Computers with a damaged disk. */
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
