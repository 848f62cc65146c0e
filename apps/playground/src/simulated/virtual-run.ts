import { FlotillaClient } from '@flotilla/client';
import type { ClusterNodeConfig } from '@flotilla/cluster';
import type { CallOutcome, ClientCall, RunEvent } from '@flotilla/console/run/run-event';
import type { Action, LinkState, RunSetup, TimedAction, Variant } from '@flotilla/console/run/run-plan';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { SimulatedCluster } from '@flotilla/simulator';
import { kvApplication, Story } from '@flotilla/simulator/internal';
import { addressOf } from '@flotilla/testing/internal';
import { callClient } from '../run/call-client.js';
import { RunRecorder } from './run-recorder.js';

/** Times are those of the Raft paper: a message takes far less than an election timeout. */
const TICK_MS = 10;
const HEARTBEAT_MS = 50;
/** A follower waits for between one and two of these. */
const ELECTION_TIMEOUT_MS = 150;
const LATENCY_MS = [12, 18] as const;
const SLOW_FACTOR = 10;
const DEFAULT_REPLICAS = 3;
const SEGMENT_BYTES = 65_536;
/** The cluster is founded in steps of this, until it is at rest. */
const FOUNDING_STEP_MS = 100;
const FOUNDING_MAX_MS = 60_000;

const VARIANTS: Readonly<Record<Variant, Partial<ClusterNodeConfig>>> = {
  'single-entries': { limits: { messageBytesMax: 1 } },
  'read-index': { leaseReads: false, checkQuorum: false },
};

/**
 * Real nodes, storage and a real client in virtual time, recorded. Time 0 is when the cluster has been founded and is
 * at rest. Whatever happens is a function of the setup and of the actions with their times.
 */
export class VirtualRun {
  readonly events: RunEvent[] = [];
  readonly #world: VirtualWorld;
  readonly #cluster: SimulatedCluster;
  readonly #recorder: RunRecorder;
  #client: FlotillaClient | undefined;
  #beginMs = 0;
  #calls = 0;
  /** The last reported value; undefined before the run begins. */
  #vshards: readonly number[] | undefined;
  #routingVersion = 0;
  #crash: Error | undefined;

  private constructor(setup: RunSetup) {
    const { seed, nodes, groups, preVote, replicas = DEFAULT_REPLICAS, variant } = setup;
    this.#world = new VirtualWorld({ seed });
    this.#recorder = new RunRecorder({
      now: () => this.now(),
      emit: (event) => this.events.push(event),
      nameInTopology: (nodeId) => this.#cluster.readyNode()?.topology().nodes.get(nodeId)?.name,
      showsReads: variant === 'read-index',
    });
    this.#cluster = new SimulatedCluster({
      world: this.#world,
      seed,
      nodes,
      config: {
        numGroups: groups,
        replicationFactor: replicas,
        tickMs: TICK_MS,
        heartbeatMs: HEARTBEAT_MS,
        electionTimeoutMs: ELECTION_TIMEOUT_MS,
        preVote,
        // Idle groups keep beating, as the paper describes it, and a follower waits for its whole timeout.
        leaseReads: true,
        ...(variant !== undefined && VARIANTS[variant]),
      },
      segmentBytes: SEGMENT_BYTES,
      latency: drawLatency,
      diskLatencyMs: undefined,
      // Clocks that tick in the same instant would make elections collide.
      clock: (name) => ({ offsetMs: (3 * Number(name.slice(1))) % TICK_MS }),
      application: kvApplication,
      observer: {
        observe: (observation) => {
          this.#recorder.observe(observation);
          if (this.#vshards !== undefined) this.#routing();
        },
      },
      story: new Story({ now: () => this.#world.now(), kept: false }),
      onCrash: (error) => (this.#crash ??= error),
    });
  }

  /** Founds a cluster, and waits until it is at rest. */
  static async begin(setup: RunSetup): Promise<VirtualRun> {
    const run = new VirtualRun(setup);
    await run.#found(setup);
    return run;
  }

  async #found({ nodes, groups, replicas = DEFAULT_REPLICAS }: RunSetup): Promise<void> {
    this.#cluster.background('start', this.#cluster.start());
    const voters = Math.min(nodes, replicas);
    while (!this.#isAtRest(groups, voters)) {
      if (this.#world.now() >= FOUNDING_MAX_MS) throw new Error(`no cluster after ${FOUNDING_MAX_MS} virtual ms`);
      await this.#advance(FOUNDING_STEP_MS);
    }
    this.#connect('client', this.#cluster.endpoints).then(
      (client) => (this.#client = client),
      (error: unknown) => (this.#crash ??= error as Error),
    );
    while (this.#client === undefined) await this.#advance(FOUNDING_STEP_MS);
    this.#beginMs = this.#world.now();
    this.#recorder.begin();
    this.#routing();
  }

  #isAtRest(groups: number, voters: number): boolean {
    const { nodes } = this.#cluster;
    const leaders = new Set<string>();
    for (let group = 1; group <= groups; group++) {
      const leader = this.#cluster.leader(group);
      const status = leader?.running?.groupStatuses().find((each) => each.group === group);
      if (leader === undefined || status?.confState.voters.length !== voters) return false;
      if (status.confState.votersOutgoing.length > 0) return false;
      // The entry that begins the first generation of sessions would interrupt a story.
      if (group !== 0 && leader.running?.sessionGeneration(group) === 0) return false;
      leaders.add(leader.name);
    }
    const isSpread = leaders.size >= Math.min(groups, voters);
    return isSpread && [...nodes.values()].every(({ running }) => running?.lifecycle.phase === 'ready');
  }

  /** Virtual ms since the run began. */
  now(): number {
    return this.#world.now() - this.#beginMs;
  }

  /** Lets virtual time pass until `ms`. @throws what went wrong in the run, if anything did */
  async advanceTo(ms: number): Promise<void> {
    if (ms > this.now()) await this.#advance(ms - this.now());
  }

  async #advance(ms: number): Promise<void> {
    await this.#world.advance(ms);
    if (this.#crash !== undefined) throw this.#crash;
  }

  /** Applies an action now. One that does not apply, such as killing a node that is down, has no effect. */
  do(action: Action): void {
    this.events.push({ atMs: this.now(), kind: 'done', action: { ...action, atMs: this.now() } as TimedAction });
    switch (action.kind) {
      case 'add': {
        const node = this.#cluster.addComputer();
        return this.#start(node.name);
      }
      case 'split':
        return this.#cluster.background('split', this.#cluster.admin.split(action.group));
      case 'replicate':
        return this.#cluster.background('replication factor', this.#replicate(action.replicas));
      case 'link':
        return this.#link(action.a, action.b, action.state);
      case 'put':
      case 'get':
      case 'delete':
        return this.#call(action);
      default:
        if (this.#cluster.nodes.has(action.node)) this.#computer(action.kind, action.node);
    }
  }

  #computer(kind: 'kill' | 'start' | 'wipe' | 'pause' | 'resume', name: string): void {
    const node = this.#cluster.node(name);
    switch (kind) {
      case 'kill':
        return node.kill();
      case 'start':
        return this.#start(name);
      case 'wipe':
        // An operator puts in an empty disk; the computer joins as a new node, which takes the place of the old one.
        return this.#cluster.operator.replace(name);
      case 'pause':
      case 'resume':
        if (!node.isUp) return;
        if (kind === 'pause') node.pause();
        else node.resume();
        return this.#recorder.paused(name, kind === 'pause');
    }
  }

  /** The cluster refuses more replicas than it has servers, so this waits for servers that are still joining. */
  async #replicate(replicas: number): Promise<void> {
    const cluster = this.#cluster;
    const joined = (): number =>
      [...(cluster.readyNode()?.topology().nodes.values() ?? [])].filter(({ state }) => state === 'active').length;
    while (joined() < replicas) await delay(cluster.director, ELECTION_TIMEOUT_MS);
    await cluster.readyNode()?.setReplicationFactor(replicas);
  }

  #start(name: string): void {
    this.#cluster.background(`start of ${name}`, this.#cluster.node(name).start());
  }

  #link(a: string, b: string, state: LinkState): void {
    const { network, nodes } = this.#cluster;
    if (!nodes.has(a) || !nodes.has(b) || a === b) return;
    if (state === 'cut') network.disconnect(a, b);
    else network.reconnect(a, b);
    const slow = state === 'slow' ? (random: () => number): number => SLOW_FACTOR * drawLatency(random) : undefined;
    network.setLatency(slow, a, b);
    network.setLatency(slow, b, a);
    this.#recorder.link(a, b, state);
  }

  #call(action: Extract<Action, { readonly key: string }>): void {
    const client = this.#client;
    if (client === undefined) return;
    const { kind, key, via } = action;
    const id = ++this.#calls;
    const call: ClientCall = { id, operation: kind, key, value: kind === 'put' ? action.value : '' };
    this.events.push({ atMs: this.now(), kind: 'called', call });
    const timeoutMs = kind === 'put' ? action.timeoutMs : undefined;
    const ended = via === undefined ? callClient(client, call, timeoutMs) : this.#callVia(via, call, timeoutMs);
    void ended.then((outcome) => this.events.push({ atMs: this.now(), kind: 'returned', call: id, outcome }));
  }

  async #callVia(node: string, call: ClientCall, timeoutMs: number | undefined): Promise<CallOutcome> {
    try {
      const client = await this.#connect(`client-${call.id}`, [addressOf(node)]);
      const outcome = await callClient(client, call, timeoutMs);
      this.#cluster.background('end of a client', client.close());
      return outcome;
    } catch (error) {
      return { kind: 'refused', reason: String(error) };
    }
  }

  #connect(name: string, endpoints: readonly string[]): Promise<FlotillaClient> {
    const runtime = this.#world.createRuntime();
    return FlotillaClient.connect({
      endpoints,
      transports: [this.#cluster.network.transport(name, { runtime })],
      runtime,
      requestTimeoutMs: 5_000,
      attemptTimeoutMs: 2 * ELECTION_TIMEOUT_MS,
      sessions: 'off',
    });
  }

  /** Tells of vShards that changed their group, as soon as any node knows it. */
  #routing(): void {
    for (const { running } of this.#cluster.nodes.values()) {
      const routing = running?.routing();
      if (routing === undefined || routing.version <= this.#routingVersion) continue;
      this.#routingVersion = routing.version;
      if (routing.vshards.every((group, vshard) => group === this.#vshards?.[vshard])) continue;
      this.#vshards = [...routing.vshards];
      this.events.push({ atMs: this.now(), kind: 'routing', groups: this.#vshards });
    }
  }
}

function drawLatency(random: () => number): number {
  return LATENCY_MS[0] + (LATENCY_MS[1] - LATENCY_MS[0]) * random();
}
