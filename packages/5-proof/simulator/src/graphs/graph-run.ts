import { INVARIANTS } from '../invariants/invariants.js';
import { unrest } from '../liveness/rest.js';
import type { Violation } from '../run/run-checker.js';
import { RunDriver, type Wait } from '../run/run-driver.js';
import type { StoryLine } from '../story/story.js';
import { kvSubject } from '../subjects/kv-subject.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import { dutyOf, type GraphDuty, type LinkGraph } from './link-graph.js';

/** A graph, and the leader at the time of the cut. Without a leader, all computers were isolated before. */
export interface GraphCase {
  readonly graph: LinkGraph;
  readonly leader: string | undefined;
  readonly seed: number;
  /** Enables pre-vote and check-quorum (default true). Without them, only safety is checked. */
  readonly preVote?: boolean;
  /** How long the leaders are observed, in virtual ms (default 120,000). */
  readonly watchedMs?: number;
  /** Whether the story is kept (default false). */
  readonly story?: boolean;
}

export interface GraphOutcome {
  readonly graph: LinkGraph;
  readonly leader: string | undefined;
  readonly duty: GraphDuty;
  /** Time from the cut until every group had a stable leader, in virtual ms. Undefined after a timeout. */
  readonly settledMs: number | undefined;
  /** How often a group changed or lost its leader after that. */
  readonly changes: number;
  /** How long the leaders were observed, in virtual ms. */
  readonly watchedMs: number;
  /** Whether clients could write and read at the start and at the end of that time. */
  readonly served: boolean;
  /** The first violation. */
  readonly violation: Violation | undefined;
  readonly story: readonly StoryLine[];
}

const TICK_MS = 50;
const ELECTION_MS = 500;
/** A stable leader must emerge within this many election timeouts. */
const SETTLED_ELECTIONS = 10;
/** The leaders are then observed for this long, and must change less than once a minute. */
const WATCHED_MS = 120_000;
const MINUTE_MS = 60_000;
const LATENCY_MS = 2;

const START: Wait = { withinMs: 120_000, otherwise: 'stuck' };
const SERVED: Wait = { withinMs: 20_000, otherwise: 'liveness' };
const SETTLE: Wait = { withinMs: 120_000, otherwise: 'stuck' };

/** Runs one cluster with a fixed set of cut links. */
export class GraphRun {
  readonly #case: GraphCase;
  readonly #hasPreVote: boolean;
  readonly #watchedMs: number;
  readonly #duty: GraphDuty;
  readonly #driver: RunDriver;
  readonly #cluster: SimulatedCluster;
  #settledMs: number | undefined;
  #changes = 0;
  #served = false;
  #areClientsStopped = false;

  constructor(given: GraphCase) {
    const { graph, seed, preVote = true } = given;
    this.#case = given;
    this.#hasPreVote = preVote;
    this.#watchedMs = given.watchedMs ?? WATCHED_MS;
    this.#duty = dutyOf(graph);
    const timing = { tickMs: TICK_MS, heartbeatMs: TICK_MS, electionTimeoutMs: ELECTION_MS };
    this.#driver = new RunDriver({
      seed,
      cluster: {
        nodes: graph.nodes.length,
        config: { numGroups: 1, replicationFactor: graph.nodes.length, ...timing, preVote, checkQuorum: preVote },
        segmentBytes: 65_536,
        latency: LATENCY_MS,
        diskLatencyMs: undefined,
        clock: () => ({}),
      },
      subject: kvSubject,
      workload: { clients: 2, pauseMs: 200, keys: 2, valueBytes: 16 },
      invariants: INVARIANTS(),
      story: given.story,
    });
    this.#cluster = this.#driver.cluster;
  }

  /** Call once. Never rejects. */
  async run(): Promise<GraphOutcome> {
    await this.#driver.run(async () => {
      await this.#start();
      await this.#settle();
      await this.#watch();
      await this.#heal();
    });
    const { graph, leader } = this.#case;
    return {
      graph,
      leader,
      duty: this.#duty,
      settledMs: this.#settledMs,
      changes: this.#changes,
      watchedMs: this.#watchedMs,
      served: this.#served,
      violation: this.#driver.checker.violation,
      story: this.#driver.story.lines,
    };
  }

  /**
   * Starts the cluster with the wanted leader, and cuts the links. Clients keep writing, unless the logs must be equal
   * at the cut.
   */
  async #start(): Promise<void> {
    const cluster = this.#cluster;
    cluster.background('start', cluster.start());
    await this.#driver.until(() => this.#whyUnsettled(), START);
    await this.#driver.settle('clients', this.#driver.workload.start(), START);
    if (this.#duty === 'serve-if-level') await this.#stopClients();
    if (this.#case.leader === undefined) await this.#removeLeaders();
    else await this.#makeLeader(this.#case.leader);
    this.#driver.story.note(`cut: ${this.#case.graph.name}`);
    for (const [from, to] of this.#case.graph.cut) cluster.network.cut(from, to);
  }

  /** Makes one computer the leader of all groups. */
  async #makeLeader(name: string): Promise<void> {
    const cluster = this.#cluster;
    const id = cluster.node(name).nodeId ?? 0;
    for (const group of cluster.groups) {
      if (cluster.leaderOf(group) === name) continue;
      await this.#driver.settle(`transfer of group ${group}`, cluster.admin.transfer(group, id), START);
    }
    const isBusy = this.#duty !== 'serve-if-level';
    await this.#driver.until(() => (isBusy ? undefined : this.#whyUnsettled()) ?? this.#notLedBy(name), START);
  }

  #notLedBy(name: string): string | undefined {
    const group = this.#cluster.groups.find((each) => this.#cluster.leaderOf(each) !== name);
    return group === undefined ? undefined : `group ${group} is not led by ${name}`;
  }

  /** Isolates all computers until there is no leader. They reconnect when the graph is applied. */
  async #removeLeaders(): Promise<void> {
    const { network, names } = this.#cluster;
    for (const name of names) network.isolate(name);
    await this.#driver.advance(3 * ELECTION_MS);
    if (this.#hasPreVote) await this.#driver.until(() => this.#leaders()[0], START);
    for (const name of names) network.rejoin(name);
  }

  /** Waits for ten election timeouts. Then each group must have one leader, or none if the graph has no quorum. */
  async #settle(): Promise<void> {
    const beganMs = this.#driver.world.now();
    const changesMs = await this.#observeLeaders(SETTLED_ELECTIONS * ELECTION_MS, TICK_MS);
    if (this.#oneLeaderEach() !== undefined) this.#settledMs = (changesMs.at(-1) ?? beganMs) - beganMs;
    this.#checkLeaders();
  }

  #checkLeaders(): void {
    if (!this.#hasPreVote) return;
    const leaders = this.#leaders();
    if (this.#duty === 'refuse') {
      if (leaders.length > 0) this.#reportLiveness(`${leaders.join(', ')} without a majority that hears and is heard`);
    } else if (this.#settledMs === undefined) {
      this.#reportLiveness(
        `not one leader in every group after ${SETTLED_ELECTIONS} election timeouts: ${leaders.join(', ')}`,
      );
    }
  }

  /** Observes the leaders for some minutes. If there is a quorum, writes and reads every group before and after. */
  async #watch(): Promise<void> {
    if (this.#duty !== 'refuse') await this.#serve();
    this.#changes = (await this.#observeLeaders(this.#watchedMs, 2 * TICK_MS)).length;
    if (!this.#hasPreVote) return;
    const minutes = this.#watchedMs / MINUTE_MS;
    if (this.#changes >= Math.max(1, minutes))
      this.#reportLiveness(`${this.#changes} changes of leaders in ${minutes} minutes`);
    this.#checkLeaders();
    if (this.#duty !== 'refuse') await this.#serve();
    this.#served = this.#duty !== 'refuse';
  }

  /** Advances time in steps, and returns the times at which the leaders changed. */
  async #observeLeaders(forMs: number, stepMs: number): Promise<number[]> {
    const { world, story } = this.#driver;
    const changesMs: number[] = [];
    const endMs = world.now() + forMs;
    while (world.now() < endMs) {
      const before = this.#oneLeaderEach();
      await this.#driver.advance(stepMs);
      if (this.#oneLeaderEach() === before) continue;
      changesMs.push(world.now());
      story.note(`leaders: ${this.#leaders().join(', ')}`);
    }
    return changesMs;
  }

  async #serve(): Promise<void> {
    if (!this.#hasPreVote) return;
    await this.#stopClients();
    await this.#driver.settle('a write and a read of every group', this.#driver.workload.probe(), SERVED);
  }

  async #stopClients(): Promise<void> {
    if (this.#areClientsStopped) return;
    this.#areClientsStopped = true;
    await this.#driver.settle('outcomes of all operations', this.#driver.workload.stop(), SETTLE);
  }

  /** Restores all links. The cluster must settle and serve. */
  async #heal(): Promise<void> {
    this.#driver.story.note('all links work again');
    this.#cluster.network.restore();
    await this.#stopClients();
    await this.#driver.until(() => this.#whyUnsettled(), SETTLE);
    await this.#driver.settle('a write and a read of every group', this.#driver.workload.probe(), SETTLE);
    this.#driver.checker.checkSettled(this.#cluster.names);
    await this.#driver.finishClients(SETTLE);
    this.#driver.checker.check();
  }

  #whyUnsettled(): string | undefined {
    return unrest(this.#cluster, [...this.#cluster.nodes.values()]);
  }

  /** The computers that claim to lead each group. */
  #leaders(): string[] {
    return [...this.#cluster.nodes.values()].flatMap(({ name, running }) =>
      (running?.groupStatuses() ?? []).flatMap(({ group, role, term }) =>
        role === 'leader' ? [`${name} leads group ${group} in term ${term}`] : [],
      ),
    );
  }

  /** The leaders, if every group has exactly one. */
  #oneLeaderEach(): string | undefined {
    const leaders = this.#leaders();
    const { groups } = this.#cluster;
    const isOne = groups.every((group) => leaders.filter((leader) => leader.includes(` group ${group} `)).length === 1);
    return isOne && leaders.length === groups.length ? leaders.join(', ') : undefined;
  }

  #reportLiveness(message: string): void {
    this.#driver.checker.violated({ invariant: 'liveness', message });
    this.#driver.checker.endIfViolated();
  }
}
