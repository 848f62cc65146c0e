import { delay } from '@flotilla/runtime';
import { violated } from '../invariants/invariant.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';

/** A release of any application. */
export interface RolledRelease {
  readonly name: string;
  readonly isBad: boolean;
  readonly code: object;
}

/** The process of a member. `verdict` is the result of the check of its release, once there is one. */
export interface CheckedProcess {
  readonly code: object | undefined;
  readonly verdict: 'accepted' | Error | undefined;
}

/** How often the operator looks at a member, and its pause between two releases (virtual ms). */
const TIMES = { poll: 200, between: 1_000 };

/**
 * An operator who gives each release to one member after another, and waits until that one is ready. If the member
 * refuses the release, it gets the previous one back, and no other member gets the new one.
 */
export class Rollout<Release extends RolledRelease> {
  /** The good releases that members have been given, in their order. */
  readonly history: Release[];
  /** The last one that has reached all members. A new computer starts with it. */
  current: Release;
  readonly #cluster: SimulatedCluster;
  readonly #processes: ReadonlyMap<string, CheckedProcess>;
  /** The computers that have been given the next release. */
  readonly #given = new Map<string, Release>();
  #state: 'running' | 'paused' | 'finishing' = 'running';

  constructor(cluster: SimulatedCluster, processes: ReadonlyMap<string, CheckedProcess>, first: Release) {
    this.history = [first];
    this.current = first;
    this.#cluster = cluster;
    this.#processes = processes;
  }

  /** For a process that starts now. */
  releaseFor(name: string): Release {
    return this.#given.get(name) ?? this.current;
  }

  /** Resolves once all members have the same release, and no other is to come. @throws {InvariantViolation} */
  async run(releases: readonly Release[]): Promise<void> {
    for (const release of releases) {
      await delay(this.#cluster.director, TIMES.between);
      if (this.#state !== 'running') return;
      this.#cluster.story.note(`operator: deploys the release "${release.name}"`);
      await (release.isBad ? this.#tryBad(release) : this.roll(release));
      this.#cluster.injected(`release: ${release.name}`);
    }
  }

  /** Leaves a good release where it is, and takes a bad one back at once. */
  pause(): void {
    this.#state = 'paused';
    for (const [name, { isBad }] of this.#given) {
      const node = this.#cluster.nodes.get(name);
      if (!isBad) continue;
      this.#given.delete(name);
      if (node?.isUp !== true) continue;
      node.kill();
      this.#start(node);
    }
  }

  /** Goes on with the release that is under way, and begins no other. */
  finish(): void {
    this.#state = 'finishing';
  }

  /** Gives a good release to all members. */
  async roll(release: Release): Promise<void> {
    this.history.push(release);
    const next = (): SimulatedNode | undefined =>
      [...this.#cluster.nodes.values()].find(({ name }) => this.#given.get(name) !== release);
    for (let node = next(); node !== undefined; node = next()) await this.give(node, release);
    this.current = release;
    this.#given.clear();
  }

  /** Gives a release to one member, and waits for that member's verdict. */
  async give(node: SimulatedNode, release: Release): Promise<void> {
    this.#given.set(node.name, release);
    await this.#untilChecked(node);
  }

  async #tryBad(release: Release): Promise<void> {
    const node = this.#cluster.prng.pick([...this.#cluster.nodes.values()]);
    await this.give(node, release);
    // The others must serve beside it.
    await delay(this.#cluster.director, TIMES.between);
    this.#given.clear();
    await this.#untilChecked(node);
  }

  /** Restarts a computer unless it runs its release, and waits for the verdict, also while it is down. */
  async #untilChecked(node: SimulatedNode): Promise<void> {
    const [cluster, { name }] = [this.#cluster, node];
    for (let stopped: CheckedProcess | undefined; cluster.nodes.get(name) === node;) {
      const [process, release] = [this.#processes.get(name), this.releaseFor(name)];
      if (this.#state !== 'paused' && node.state === 'running' && !node.isPaused && process !== undefined) {
        if (process.code !== release.code) {
          if (process !== stopped) this.#restart(node);
          stopped = process;
        } else if (process.verdict !== undefined) return checkVerdict(name, release, process.verdict);
      }
      await delay(cluster.director, TIMES.poll);
    }
    this.#given.delete(name);
  }

  #restart(node: SimulatedNode): void {
    const { life } = node;
    const restarted = node.stop().then(() => {
      if (node.life === life) this.#start(node);
    });
    this.#cluster.background(`restart of ${node.name}`, restarted);
  }

  #start(node: SimulatedNode): void {
    const [cluster, { name }] = [this.#cluster, node];
    if (cluster.nodes.get(name) === node && !cluster.withoutDisk.has(name))
      cluster.background(`start of ${name}`, node.start());
  }
}

function checkVerdict(member: string, { name, isBad }: RolledRelease, verdict: 'accepted' | Error): void {
  if (isBad && verdict === 'accepted') violated('bad-release-stops', `${member} has accepted the release "${name}"`);
  if (!isBad && verdict !== 'accepted')
    violated('good-release-passes', `${member} has refused the release "${name}": ${verdict.message}`);
}
