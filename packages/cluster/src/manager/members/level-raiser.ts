import type { Runtime, Timer } from '@flotilla/runtime';
import { levelOutlook } from '../metadata/cluster-level.js';
import type { Peers } from '../peers.js';
import type { MetadataAuthority } from '../metadata/metadata-group.js';

/** The epoch of a cluster's first leader. */
const FIRST_EPOCH = 1;
/** The level of the first release that could restore a cluster. It is also that of leases. */
const RESTORED_LEVEL = 2;

/** Options for a `LevelRaiser`. */
export interface LevelRaiserOptions {
  readonly runtime: Runtime;
  /** Time between two looks (ms). */
  readonly intervalMs: number;
  /** The same while the cluster has its first leader. */
  readonly foundingIntervalMs: number;
  /** Canonical addresses of the founding nodes. */
  readonly seeds: readonly string[];
  /** Whether the cluster was made from a backup. */
  readonly isRestored: boolean;
  /** The highest level that this node takes part in. */
  readonly levelMax: number;
  readonly metadata: MetadataAuthority;
  readonly peers: Peers;
}

/**
 * Raises the cluster level while this node leads group 0, once two looks in a row found that every member understands
 * the next one. The time between them leaves room to start nodes of two releases together, and to go back when an
 * upgrade goes wrong at once.
 *
 * A new cluster need not wait: under its first leader, the level rises as soon as it has a member for each seed, and
 * all understand it. If a seed stays away for one interval, the usual rule applies. A restored cluster reaches
 * `RESTORED_LEVEL` without its seeds, because the clients of its predecessor are waiting for their locks.
 *
 * Each new leader commits the level once more. A replica that ran an earlier release when the level rose ignored it,
 * and learns it so.
 */
export class LevelRaiser {
  readonly #options: LevelRaiserOptions;
  #timer: Timer | undefined;
  /** What the last look found, and in which epoch; 0: nothing. */
  #found = { epoch: 0, level: 0 };
  /** The epoch in which this node committed the level. */
  #committedIn = 0;
  /** How long this node has waited for seeds as the first leader (ms). */
  #waitedMs = 0;

  constructor(options: LevelRaiserOptions) {
    this.#options = options;
  }

  start(): void {
    const { runtime, intervalMs, foundingIntervalMs } = this.#options;
    const isFounding = this.#isFounding();
    this.#timer = runtime.setTimer(isFounding ? foundingIntervalMs : intervalMs, () => {
      this.start();
      void (isFounding ? this.#lookAtSeeds() : this.#look());
    });
  }

  /** Whether the cluster has its first leader, and is not at the level yet. */
  #isFounding(): boolean {
    const { epoch, level } = this.#options.metadata.state;
    return epoch <= FIRST_EPOCH && level < this.#options.levelMax && this.#waitedMs < this.#options.intervalMs;
  }

  async #lookAtSeeds(): Promise<void> {
    const { metadata, levelMax, seeds, isRestored, peers } = this.#options;
    const { epoch, topology, level: present } = metadata.state;
    if (!metadata.acting || epoch !== FIRST_EPOCH) return;
    this.#waitedMs += this.#options.foundingIntervalMs;
    // Counted, since a seed may be another name for a member's address.
    const isComplete = topology.nodes.size >= seeds.length;
    if (!isComplete && !isRestored) return;
    const wanted = isComplete ? levelMax : Math.min(levelMax, RESTORED_LEVEL);
    const { level } = levelOutlook(topology, wanted, (node) => peers.understoodLevelOf(node));
    if (level > present) await this.#commit(level);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /**
   * Raises the level at once if only this node holds it back, which is about to leave. A running voter still counts: the
   * new level would stop it before it has handed over its groups.
   * @returns the nodes that hold it back; none: the cluster is at the level
   */
  async raiseWithout(leaving: number, wanted: number): Promise<readonly number[]> {
    const { metadata, peers } = this.#options;
    const { topology, routing, level } = metadata.state;
    if (level >= wanted) return [];
    const isNeeded =
      peers.isReachable(leaving) && [...routing.groups.values()].some(({ voters }) => voters.includes(leaving));
    const understoodBy = (node: number): number | undefined =>
      node === leaving && !isNeeded ? wanted : peers.understoodLevelOf(node);
    const outlook = levelOutlook(topology, wanted, understoodBy);
    if (outlook.heldBackBy.length === 0)
      await metadata.propose({ kind: 'level', level: wanted, nodes: topology.nodes.size });
    return outlook.heldBackBy;
  }

  async #look(): Promise<void> {
    const { metadata, levelMax, peers } = this.#options;
    if (!metadata.acting) return;
    const { epoch, topology, level: present } = metadata.state;
    const outlook = levelOutlook(topology, levelMax, (node) => peers.understoodLevelOf(node));
    const level = Math.max(present, outlook.level);
    const isSteady = this.#found.epoch === epoch && this.#found.level === level;
    this.#found = { epoch, level };
    if (!isSteady || level === 1 || (level === present && this.#committedIn === epoch)) return;
    await this.#commit(level);
  }

  async #commit(level: number): Promise<void> {
    const { metadata } = this.#options;
    const { epoch, topology } = metadata.state;
    try {
      await metadata.propose({ kind: 'level', level, nodes: topology.nodes.size });
      this.#committedIn = epoch;
    } catch {
      // The next look tries again.
    }
  }
}
