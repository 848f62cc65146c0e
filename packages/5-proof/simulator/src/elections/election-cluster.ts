import { type PinnedSnapshot, RaftNode, type StateMachine } from '@flotilla/cluster';
import { MessageType, TraceKind } from '@flotilla/raft-core';
import { type VirtualRuntime, VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import type { ElectionSetup } from './election-setup.js';

export interface ElectionTime {
  /**
   * Time from the followers' last timer reset (on average) to the next leader, in ms. This matches the thesis, whose
   * servers start with fresh timers.
   */
  readonly fromLastHeartbeatMs: number;
  /** Time from the leader's crash, between two heartbeats, until the next leader, in ms. */
  readonly fromCrashMs: number;
  /** The number of terms that the election took. More than one means split votes. */
  readonly terms: number;
}

/** Small, since disks are not part of the measurement. */
const SEGMENT_BYTES = 32_768;
/** The limit for each wait, in virtual ms. */
const DEADLINE_MS = 120_000;
/** All peers redial a restarted server within this time (virtual ms). */
const REJOIN_MS = 450;

class Server {
  readonly id: number;
  readonly cluster: ElectionCluster;
  files = new MemoryFiles();
  runtime!: VirtualRuntime;
  node: RaftNode | undefined;
  /** When a leader last reset its election timer, in ms of the virtual world. */
  heardAtMs = 0;

  constructor(cluster: ElectionCluster, id: number) {
    this.cluster = cluster;
    this.id = id;
  }

  get name(): string {
    return nameOf(this.id);
  }

  get leads(): boolean {
    return this.node?.status().role === 'leader';
  }

  async start(): Promise<void> {
    const { world, network, setup, members } = this.cluster;
    this.runtime = world.createRuntime();
    const storage = await openStorage({ files: this.files, runtime: this.runtime, segmentBytes: SEGMENT_BYTES });
    this.node = new RaftNode({
      id: this.id,
      members,
      transport: network.transport(this.name, { runtime: this.runtime }),
      log: await storage.log(0),
      snapshots: storage.snapshots,
      stateMachine: STATELESS,
      runtime: this.runtime,
      tickMs: setup.tickMs,
      timing: {
        electionTicks: setup.electionTimeoutMinMs / setup.tickMs,
        heartbeatTicks: setup.heartbeatMs / setup.tickMs,
      },
      rules: { preVote: setup.preVote, checkQuorum: setup.checkQuorum },
      trace: (_group, event) => {
        if (event.kind !== TraceKind.MessageReceived) return;
        const { type } = event.message;
        if (type === MessageType.Heartbeat || type === MessageType.App) this.heardAtMs = world.now();
      },
    });
    await this.node.start();
  }

  /** Kills the process. Messages that it has sent are still delivered. */
  kill(): void {
    this.runtime.halt();
    this.cluster.network.crash(this.name);
    this.files = this.files.crash('process');
    this.node = undefined;
  }
}

/** Real servers of one Raft group (`RaftNode`) in virtual time, whose leader is killed repeatedly. */
export class ElectionCluster {
  readonly world: VirtualWorld;
  readonly network: MemoryNetwork;
  readonly setup: ElectionSetup;
  readonly members: ReadonlyMap<number, string>;
  readonly #servers: readonly Server[];

  /** Creates the servers. The seed determines all randomness. */
  constructor(setup: ElectionSetup, seed: number | string) {
    this.setup = setup;
    this.world = new VirtualWorld({ seed });
    this.network = new MemoryNetwork({ runtime: this.world.createRuntime(), latency: setup.latency, seed });
    const ids = Array.from({ length: setup.servers }, (_, at) => at + 1);
    this.members = new Map(ids.map((id) => [id, `mem://${nameOf(id)}:1`]));
    this.#servers = ids.map((id) => new Server(this, id));
  }

  /** Founds the group with all servers, kills the permanently failed ones, and waits for a leader. */
  async start(): Promise<void> {
    // Stagger the starts, so that the ticks do not coincide.
    for (const server of this.#servers) {
      await this.world.advance(this.world.prng.float() * this.setup.tickMs);
      await this.world.settle(server.start());
    }
    await this.#untilLeaderKnown();
    await this.world.advance(REJOIN_MS);
    for (const server of this.#servers.slice(this.setup.servers - this.setup.failed + 1)) server.kill();
    await this.#untilLeaderKnown();
    await this.world.advance(REJOIN_MS);
    await this.#untilLeaderKnown();
  }

  /** Kills the leader, waits for another, and starts the killed one again. */
  async elect(): Promise<ElectionTime> {
    const { world, setup } = this;
    await world.advance(world.prng.float() * setup.heartbeatMs);
    const leader = this.#leader();
    if (leader === undefined) throw new Error('there is no leader, although all servers had agreed on one');
    const before = termOf(leader);
    leader.kill();
    const crashedMs = world.now();
    await world.runUntil(() => this.#leader() !== undefined, { deadlineMs: DEADLINE_MS });
    const electedMs = world.now();
    const heardMs = this.#mean((server) => server.heardAtMs);
    const terms = termOf(this.#leader() as Server) - before;
    await world.settle(leader.start());
    await this.#untilLeaderKnown();
    await world.advance(REJOIN_MS);
    await this.#untilLeaderKnown();
    return { fromLastHeartbeatMs: electedMs - heardMs, fromCrashMs: electedMs - crashedMs, terms };
  }

  #up(): Server[] {
    return this.#servers.filter(({ node }) => node !== undefined);
  }

  #leader(): Server | undefined {
    return this.#up().find(({ leads }) => leads);
  }

  /** Resolves once all running servers follow the same leader. */
  #untilLeaderKnown(): Promise<void> {
    return this.world.runUntil(
      () => {
        const leader = this.#leader();
        return leader !== undefined && this.#up().every(({ node }) => node?.status().leader === leader.id);
      },
      { deadlineMs: DEADLINE_MS },
    );
  }

  #mean(of: (server: Server) => number): number {
    const up = this.#up();
    return up.reduce((sum, server) => sum + of(server), 0) / up.length;
  }
}

function nameOf(id: number): string {
  return `s${id}`;
}

function termOf(server: Server): number {
  return server.node?.status().term ?? 0;
}

const NO_RESULT = new Uint8Array(0);
const NO_STATE: PinnedSnapshot = {
  async *read() {
    yield NO_RESULT;
  },
  release: () => undefined,
};
/** A state machine without a state. */
const STATELESS: StateMachine = {
  apply: (commands) => commands.map(() => NO_RESULT),
  snapshot: () => NO_STATE,
  restore: () => Promise.resolve(),
};
