import { FlotillaClient } from '@flotilla/client';
import type { ClusterEvent, ClusterNodeConfig, StateMachine } from '@flotilla/cluster';
import { equals } from '@flotilla/bytes';
import type { Survival } from '@flotilla/storage/memory';
import { INVARIANTS, type Observation, SimulatedCluster, type SimulatedNode } from '@flotilla/simulator';
import { Counters, InvariantSet, kvApplication, ObservedCluster, Story, unrest } from '@flotilla/simulator/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';

/** Small, so that a scenario fills and reuses several segments. */
export const SEGMENT_BYTES = 8192;
/** Time until a crashed computer restarts, in virtual ms. */
const RESTART_MS = 300;
/** Time limit for the cluster to settle, including joins and their retries, in virtual ms. */
const SETTLE_MS = 180_000;
/** Interval between checks of a condition, in virtual ms. */
const POLL_MS = 100;

/** The configuration shared by all scenarios. */
const CONFIG: Partial<ClusterNodeConfig> = {
  numGroups: 1,
  tickMs: 50,
  heartbeatMs: 100,
  electionTimeoutMs: 500,
  snapshotChunkBytes: 1024,
  compaction: { entries: 8 },
  joinRetry: { maxAttempts: 12, maxBackoffMs: 4_000 },
};

/** Options for `CrashCluster`. */
export interface CrashClusterOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly valueBytes: number;
  /** The disks contain data of an earlier run. The invariants start from that data. */
  readonly isContinued?: boolean;
  /**
   * Failures that are allowed: none, or a node that refuses its damaged disk, which is then replaced (default
   * `nothing`).
   */
  readonly tolerated?: 'nothing' | 'refusal';
}

/** Invariants that compare the data on disks with what was observed earlier. */
const NEEDS_PAST: ReadonlySet<string> = new Set([
  'commit-on-quorum',
  'follows-the-leader',
  'restart-from-disk',
  'restart-keeps-promises',
  'snapshot-of-committed',
]);

/** A simulated cluster with a client that writes to it, and the invariants that must hold whatever crashes. */
export class CrashCluster {
  readonly world: VirtualWorld;
  readonly cluster: SimulatedCluster;
  writes: Counters;
  /** Called for each event of a computer. */
  onEvent: ((computer: string, text: string) => void) | undefined;
  readonly #rules: InvariantSet;
  readonly #tolerated: 'nothing' | 'refusal';
  readonly #nodes: number;
  readonly #problems: string[] = [];
  readonly #story: Story;
  /** Computers that have left the cluster and are no longer checked. */
  readonly #gone = new Set<string>();
  readonly #leaving = new Set<string>();
  #client: FlotillaClient | undefined;

  constructor(options: CrashClusterOptions) {
    const { seed, nodes, valueBytes, isContinued = false, tolerated = 'nothing' } = options;
    this.#tolerated = tolerated;
    this.#nodes = nodes;
    this.world = new VirtualWorld({ seed });
    const invariants = INVARIANTS().filter(({ name }) => !isContinued || !NEEDS_PAST.has(name));
    this.#rules = new InvariantSet(invariants, new ObservedCluster());
    this.writes = new Counters('key ', valueBytes);
    this.#story = new Story({ now: () => this.world.now(), kept: true });
    this.cluster = new SimulatedCluster({
      world: this.world,
      seed,
      nodes,
      config: CONFIG,
      segmentBytes: SEGMENT_BYTES,
      latency: 1,
      diskLatencyMs: undefined,
      clock: () => ({}),
      application: kvApplication,
      observer: { observe: (observation) => this.#observe(observation) },
      story: this.#story,
      onCrash: (error, { node = '' }) => this.#problems.push(`${node}: ${error.stack ?? error.message}`),
    });
  }

  /** Computers that belong to the cluster. */
  get computers(): SimulatedNode[] {
    return [...this.cluster.nodes.values()].filter(({ name }) => !this.#gone.has(name));
  }

  /**
   * Does not throw, as it is called from within a node: the first violated invariant is recorded as a problem of the
   * run.
   */
  #observe(observation: Observation): void {
    this.#recordViolation(() => this.#rules.observe(observation));
    switch (observation.kind) {
      case 'cluster-event':
        return this.#event(observation.node, textOf(observation.event));
      case 'group-opened':
      case 'group-dropped':
      case 'restored':
        return this.#event(observation.replica.node, `${observation.kind} ${observation.replica.group}`);
      case 'group-stopped':
        this.onEvent?.(observation.replica.node, `${observation.kind} ${observation.replica.group}`);
        if (this.#tolerated === 'nothing')
          this.#problems.push(
            `group ${observation.replica.group} stopped on ${observation.replica.node}: ${observation.error.message}`,
          );
        return undefined;
      default:
        return undefined;
    }
  }

  #recordViolation(rules: () => void): void {
    if (this.#problems.length > 0) return;
    try {
      rules();
    } catch (error) {
      this.#problems.push(error instanceof Error ? error.message : String(error));
    }
  }

  #event(computer: string, text: string): void {
    this.onEvent?.(computer, text);
    if (text === 'lifecycle.changed failed' && this.#leaving.has(computer)) this.switchOff(computer);
  }

  /** Starts the named computers, or all that are down, without waiting for them. */
  start(...names: readonly string[]): void {
    for (const name of names.length === 0 ? this.cluster.names : names) {
      this.cluster.background(`starting ${name}`, this.cluster.node(name).start());
    }
  }

  /** Starts all computers that are down, and runs the world until the cluster has settled. */
  startAll(voters?: number): Promise<void> {
    this.start();
    return this.untilSettled(voters);
  }

  /** Stops a computer gracefully. Resolves when it is down or has crashed while stopping. */
  async stop(name: string): Promise<void> {
    const node = this.cluster.node(name);
    const { life } = node;
    this.cluster.background(`stopping ${name}`, node.stop());
    await this.until(`stopping ${name}`, () => !node.isUp || node.life !== life);
  }

  /** Crashes a computer or its process. It restarts after `RESTART_MS`. */
  crash(name: string, survival: Survival): void {
    const node = this.cluster.node(name);
    if (!node.isUp) return;
    if (survival === 'process') node.kill();
    else node.powerCut(survival, { peers: 'reset' });
    this.cluster.director.setTimer(RESTART_MS, () => {
      if (!this.#gone.has(name)) this.start(name);
    });
  }

  /** Announces that a computer is being removed. It is switched off as soon as its node learns that it was removed. */
  expectRemoval(name: string): void {
    this.#leaving.add(name);
  }

  /** The computer has left the cluster; it is switched off. */
  switchOff(name: string): void {
    this.#gone.add(name);
    this.cluster.node(name).kill();
  }

  /** Runs the world until the condition holds. @throws {Error} naming `what` */
  async until(what: string, condition: () => boolean, withinMs: number = SETTLE_MS): Promise<void> {
    const endMs = this.world.now() + withinMs;
    while (!condition()) {
      if (this.world.now() >= endMs) throw new Error(`${what} took longer than ${withinMs} virtual ms`);
      await this.world.advance(POLL_MS);
    }
  }

  /**
   * Runs the world until all computers are ready and every group has settled. `voters` is the expected number of voters
   * of each group.
   */
  async untilSettled(voters?: number): Promise<void> {
    let why: string | undefined;
    const isSettled = (): boolean => {
      why = unrest(this.cluster, this.computers) ?? this.#missingVoters(voters);
      return why === undefined;
    };
    await this.until('settling', isSettled).catch((error: unknown) => {
      throw new Error(`${error instanceof Error ? error.message : String(error)}: ${why ?? ''}${this.#problemText()}`);
    });
  }

  #missingVoters(voters: number | undefined): string | undefined {
    if (voters === undefined) return undefined;
    for (const group of this.cluster.groups) {
      const status = this.cluster.leader(group)?.running?.groupStatus(group);
      if (status?.confState.voters.length !== voters || status.confState.learners.length > 0) {
        return `group ${group} has voters ${status?.confState.voters.join() ?? 'unknown'}`;
      }
    }
    return undefined;
  }

  /** Runs the world until the promise settles. */
  settle<T>(work: Promise<T>): Promise<T> {
    return this.world.settle(work, { deadlineMs: SETTLE_MS });
  }

  /** Writes the next version of `count` keys, `rounds` times. */
  async write(count: number, rounds = 1): Promise<void> {
    const client = await this.client();
    for (let round = 0; round < rounds; round++) await this.settle(this.writes.write(client, count));
  }

  /** The client. It connects at the first call. */
  async client(): Promise<FlotillaClient> {
    const runtime = this.world.createRuntime();
    this.#client ??= await this.settle(
      FlotillaClient.connect({
        endpoints: this.cluster.endpoints,
        transports: [this.cluster.network.transport('client', { runtime })],
        runtime,
        connectTimeoutMs: 60_000,
      }),
    );
    return this.#client;
  }

  /**
   * Checks that the cluster serves requests, acknowledged writes are present, replicas are equal, nothing failed, and
   * there is one cluster, which admitted each computer once unless `mayRejoin` is set.
   *
   * @throws {Error}
   */
  async check({ mayRejoin = false }: { readonly mayRejoin?: boolean } = {}): Promise<void> {
    const voters = Math.min(this.#nodes, 3);
    await this.untilSettled(voters);
    await this.#checkWrites();
    await this.write(2);
    await this.#checkWrites();
    await this.untilSettled(voters);
    const clusterIds = new Set(this.computers.map(({ running }) => running?.clusterId ?? 'none'));
    if (clusterIds.size !== 1) throw new Error(`expected one cluster, got ${[...clusterIds].join(' and ')}`);
    const lastNodeId = this.computers[0]?.running?.topology().lastNodeId;
    if (!mayRejoin && lastNodeId !== this.#nodes)
      throw new Error(`expected ${this.#nodes} admitted computers, but node ids go up to ${lastNodeId}`);
    await this.#checkStates();
    this.#recordViolation(() => this.#rules.check());
    this.#recordViolation(() => this.#rules.settled(this.computers.map(({ name }) => name)));
    const text = this.#problemText();
    if (text !== '') throw new Error(text);
  }

  async #checkWrites(): Promise<void> {
    const problems = await this.settle(this.writes.problems(await this.client()));
    if (problems.length > 0) throw new Error(problems.join('; '));
  }

  /** Kills all computers, so that nothing of this run continues. */
  [Symbol.dispose](): void {
    for (const node of this.cluster.nodes.values()) node.kill();
  }

  #problemText(): string {
    const failed = this.#story.lines.filter(
      ({ node, what }) =>
        what.startsWith('node failed') &&
        !this.#gone.has(node) &&
        !(this.#tolerated === 'refusal' && what.startsWith('node failed: StorageCorrupt')),
    );
    const lines = [...this.#problems, ...failed.map(({ node, what }) => `${node}: ${what}`)];
    return lines.length === 0 ? '' : `; ${lines.join('; ')}`;
  }

  /** All replicas of a group have applied the same index by now, so their snapshots must be identical. */
  async #checkStates(): Promise<void> {
    for (const group of this.cluster.groups.filter((id) => id !== 0)) {
      let first: Uint8Array | undefined;
      for (const { name, running } of this.computers) {
        if (running === undefined || !running.groupStatuses().some((status) => status.group === group)) continue;
        const state = await snapshotOf(running.stateMachine(group));
        if (first !== undefined && !equals(first, state))
          throw new Error(`the state of group ${group} on ${name} differs from that of other replicas`);
        first = state;
      }
    }
  }
}

function textOf(event: ClusterEvent): string {
  if (event.name === 'lifecycle.changed') return `${event.name} ${event.phase}`;
  return 'group' in event ? `${event.name} ${event.group}` : event.name;
}

async function snapshotOf(machine: StateMachine): Promise<Uint8Array> {
  const pinned = machine.snapshot();
  try {
    const pieces: number[] = [];
    for await (const piece of pinned.read()) for (const byte of piece) pieces.push(byte);
    return Uint8Array.from(pieces);
  } finally {
    pinned.release();
  }
}
