import type { SimulatedCluster } from '../../world/simulated-cluster.js';

/** Interval between checks of a computer with a damaged disk, in virtual ms. */
const POLL_MS = 250;
const SNAPSHOTS = 'snapshots/';

/** The damaged bytes of a file. */
export interface DamagedBytes {
  readonly path: string;
  readonly position: number;
  readonly bytes: Uint8Array;
}

interface Damage {
  /** The number of the first process that could detect the damage. */
  readonly life: number;
  /** Damage in files that recovery does not read completely. */
  readonly unread: readonly DamagedBytes[];
}

/**
 * Tracks damaged disks. Raft only survives the loss of a minority, so at most one disk is damaged or lost at a time,
 * and only in ways that storage can detect.
 *
 * A computer is healthy again once a restarted process serves without finding damage and an old copy has caught up, or
 * once it has been replaced in all groups. A damaged snapshot counts for as long as it exists, because it is only read
 * when sent or restored.
 */
export class DamagedDisks {
  readonly #cluster: SimulatedCluster;
  readonly #damaged = new Map<string, Damage>();
  #isPolling = false;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    cluster.onRecovered((name) => this.#damaged.delete(name));
  }

  /** Computers that are damaged now. */
  get computers(): ReadonlySet<string> {
    return new Set(this.#damaged.keys());
  }

  /** Computers that a fault has started from an old copy of their disk, and that have not caught up yet. */
  get oldCopies(): readonly string[] {
    return [...this.#damaged.keys()].filter((name) => this.#cluster.nodes.get(name)?.disk.isCopy === true);
  }

  /** Whether the disk of a computer may be damaged or lost now. */
  allows(computer: string): boolean {
    for (const other of this.#damaged.keys()) if (other !== computer) return false;
    return this.#cluster.operator.canLose(computer);
  }

  /** Records damage, with its `bytes` if known. The next process must either detect it or serve correctly. */
  note(computer: string, bytes?: DamagedBytes): void {
    const { life, disk } = this.#cluster.node(computer);
    const before = this.#damaged.get(computer)?.unread ?? [];
    disk.isDamaged = true;
    const unread = bytes !== undefined && bytes.path.includes(SNAPSHOTS) ? [...before, bytes] : before;
    this.#damaged.set(computer, { life: life + 1, unread });
    this.#poll();
  }

  #poll(): void {
    if (this.#isPolling || this.#damaged.size === 0) return;
    this.#isPolling = true;
    this.#cluster.director.setTimer(POLL_MS, () => {
      this.#isPolling = false;
      for (const [name, damage] of this.#damaged) if (this.#isHealthy(name, damage)) this.#damaged.delete(name);
      this.#poll();
    });
  }

  #isHealthy(name: string, { life, unread }: Damage): boolean {
    const node = this.#cluster.node(name);
    if (this.#cluster.operator.lost.has(name) || node.life < life || node.disk.isCopy) return false;
    const { files } = node.disk;
    const isThere = ({ path, position, bytes }: DamagedBytes): boolean =>
      files.peek(path, position, position + bytes.length)?.join() === bytes.join();
    // A node stays ready when only one of its replicas has found the damage.
    return node.failure === undefined && node.running?.lifecycle.phase === 'ready' && !unread.some(isThere);
  }
}
