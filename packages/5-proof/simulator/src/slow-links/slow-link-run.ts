import { FlotillaClient } from '@flotilla/client';
import { delay } from '@flotilla/runtime';
import { uniformDelay } from '@flotilla/transport/memory';
import { violated } from '../invariants/invariant.js';
import { INVARIANTS } from '../invariants/invariants.js';
import { unrest } from '../liveness/rest.js';
import type { Violation } from '../run/run-checker.js';
import { RunDriver, type Wait } from '../run/run-driver.js';
import { NO_WORKLOAD } from '../subjects/no-workload.js';
import { kvApplication } from '../world/application.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import { bytesPerMs, FAST_LINK, type SlowLink, type SlowLinkPlan } from './slow-link-plan.js';

/** The result of a run. */
export interface SlowLinkResult {
  readonly violation: Violation | undefined;
  /** For each kind of call: the highest share of its time limit that one took. */
  readonly shares: ReadonlyMap<string, number>;
}

/** A transfer must use this share of a link. */
const LINK_SHARE = 0.7;
/** A transfer may take this many round trips on top, to measure its link and to be committed. */
const ROUND_TRIPS = 6;
const SLACK_MS = 500;
/** What a value costs on a link beside its bytes. */
const OVERHEAD_BYTES = 128;
/** Delays vary by this share. */
const JITTER = 0.05;
const SMALL_PAUSE_MS = 200;
/** Long enough for leaders to spread, and for groups to become quiescent. */
const SETTLE_MS = 20_000;
const WAIT: Wait = { withinMs: 600_000, otherwise: 'liveness' };
const CALL = { timeoutMs: WAIT.withinMs };

/**
 * Runs a cluster with default timeouts on slow links. A near and then a far client move large values, while a third
 * makes small writes, and the far one holds a lock. Every call must finish in proportionate time, without an election
 * or a lost lock. At the end, a server that was down must catch up in such time.
 */
export class SlowLinkRun {
  readonly #plan: SlowLinkPlan;
  readonly #driver: RunDriver;
  readonly #cluster: SimulatedCluster;
  readonly #shares = new Map<string, number>();
  #keys = 0;

  constructor(plan: SlowLinkPlan) {
    this.#plan = plan;
    this.#driver = new RunDriver({
      seed: plan.seed,
      cluster: {
        nodes: plan.nodes,
        // The rebalancer moves leaders on purpose. Short logs make the server that was down need snapshots.
        config: { numGroups: plan.groups, rebalanceIntervalMs: 0, compaction: { bytes: 1_048_576 } },
        segmentBytes: 4 * 1_048_576,
        latency: 0.2,
        diskLatencyMs: undefined,
        clock: () => ({}),
      },
      subject: { application: kvApplication, workload: () => NO_WORKLOAD },
      workload: { clients: 0, pauseMs: 0, keys: 0, valueBytes: 0 },
      invariants: INVARIANTS(),
    });
    this.#cluster = this.#driver.cluster;
  }

  /** Call once. Never rejects. */
  async run(): Promise<SlowLinkResult> {
    await this.#driver.run(async () => {
      this.#setLinks(this.#plan.slowsDown ? { betweenServers: FAST_LINK, toClient: FAST_LINK } : this.#plan);
      this.#cluster.background('start', this.#cluster.start());
      await this.#rest();
      await this.#driver.advance(SETTLE_MS);
      await this.#driver.settle('the calls', this.#calls(), WAIT);
      await this.#catchUp();
    });
    return { violation: this.#driver.checker.violation, shares: this.#shares };
  }

  #setLinks({ betweenServers, toClient }: Pick<SlowLinkPlan, 'betweenServers' | 'toClient'>): void {
    const { names, network } = this.#cluster;
    const set = (from: string, to: string, link: SlowLink): void => {
      network.setLatency(uniformDelay(link.roundTripMs * (0.5 - JITTER), link.roundTripMs / 2), from, to);
      network.setBandwidth(bytesPerMs(link) * 1_000, from, to);
    };
    for (const name of names) {
      for (const other of names) set(name, other, betweenServers);
      set(name, 'far', toClient);
      set('far', name, toClient);
    }
  }

  #rest(): Promise<void> {
    return this.#driver.until(() => unrest(this.#cluster, [...this.#cluster.nodes.values()]), WAIT);
  }

  #connect(name: string): Promise<FlotillaClient> {
    const { world, network, endpoints } = this.#cluster;
    const runtime = world.createRuntime();
    return FlotillaClient.connect({ endpoints, runtime, transports: [network.transport(name, { runtime })] });
  }

  async #calls(): Promise<void> {
    const { betweenServers, toClient, values, valueBytes, slowsDown } = this.#plan;
    const [near, small, far] = [await this.#connect('near'), await this.#connect('small'), await this.#connect('far')];
    const lock = await far.lock('job');
    if (slowsDown) {
      await Promise.all((await this.#upload(far, values)).map((key) => far.get(key)));
      this.#setLinks(this.#plan);
    }
    const terms = this.#terms();
    const over = new AbortController();
    const smallWrites = this.#writeSmall(small, over.signal);
    const farValues = Math.min(values, Math.ceil((values * toClient.mbit) / betweenServers.mbit));
    const transfers = async (): Promise<void> => {
      await this.#timed('near upload', this.#limitMs(betweenServers, values), () => this.#upload(near, values));
      const farMs = this.#limitMs(toClient, farValues);
      const uploadMs = farMs + this.#limitMs(betweenServers, farValues);
      const keys = await this.#timed('far upload', uploadMs, () => this.#upload(far, farValues));
      const read = (): Promise<unknown[]> =>
        Promise.all(keys.map(async (key) => (await far.get(key, CALL))?.value.length));
      const lengths = await this.#timed('far download', farMs + this.#limitMs(betweenServers, 0), read);
      if (lengths.some((length) => length !== valueBytes)) violated('slow-links', 'a value was not read back whole');
      over.abort();
    };
    await Promise.all([transfers(), smallWrites]);
    if (lock.signal.aborted) violated('slow-links', `the lock was lost: ${String(lock.signal.reason)}`);
    if (this.#terms() !== terms)
      violated('slow-links', `there were elections: the terms went from ${terms} to ${this.#terms()}`);
    await Promise.all([near.close(), small.close(), far.close()]);
  }

  /** A small write may wait for the window of its group, two values of that group, and one of each other. */
  async #writeSmall(client: FlotillaClient, over: AbortSignal): Promise<void> {
    const { betweenServers, groups, values, slowsDown } = this.#plan;
    // What a link has taken before it slowed down cannot be overtaken.
    const limitMs =
      this.#limitMs(betweenServers, slowsDown ? values : Math.min(values, groups + 1)) +
      this.#limitMs(betweenServers, 0);
    for (let number = 0; !over.aborted; number++) {
      await this.#timed('small write', limitMs, () => client.put(`small/${number % 16}`, 'x', CALL));
      await delay(this.#cluster.director, SMALL_PAUSE_MS);
    }
  }

  async #upload(client: FlotillaClient, values: number): Promise<string[]> {
    const keys = Array.from({ length: values }, () => `value/${++this.#keys}`);
    await Promise.all(keys.map((key) => client.put(key, new Uint8Array(this.#plan.valueBytes), CALL)));
    return keys;
  }

  async #catchUp(): Promise<void> {
    const { betweenServers, values } = this.#plan;
    const server = this.#cluster.node('n1');
    const overwrite = async (): Promise<void> => {
      await server.stop();
      const near = await this.#connect('near');
      await this.#upload(near, values);
      await near.close();
    };
    await this.#driver.settle('writes without a server', overwrite(), WAIT);
    this.#cluster.background('restart', server.start());
    // Snapshots have all values. Leaders then move back, which takes a few election timeouts.
    const limitMs = this.#limitMs(betweenServers, this.#keys) + this.#limitMs(betweenServers, 0) + SETTLE_MS / 4;
    await this.#timed('catching up', limitMs, () => this.#rest());
  }

  #limitMs(link: SlowLink, values: number): number {
    const bytes = values * (this.#plan.valueBytes + OVERHEAD_BYTES);
    return bytes / bytesPerMs(link) / LINK_SHARE + ROUND_TRIPS * link.roundTripMs + SLACK_MS;
  }

  async #timed<T>(what: string, limitMs: number, call: () => Promise<T>): Promise<T> {
    const { world } = this.#cluster;
    const startMs = world.now();
    const result = await call();
    const tookMs = world.now() - startMs;
    this.#shares.set(what, Math.max(tookMs / limitMs, this.#shares.get(what) ?? 0));
    if (tookMs > limitMs)
      violated('slow-links', `${what} took ${Math.round(tookMs)} ms; the limit is ${Math.round(limitMs)}`);
    return result;
  }

  /** The sum of the terms of all replicas. */
  #terms(): number {
    const statuses = [...this.#cluster.nodes.values()].flatMap(({ running }) => running?.groupStatuses() ?? []);
    return statuses.reduce((sum, { term }) => sum + term, 0);
  }
}
