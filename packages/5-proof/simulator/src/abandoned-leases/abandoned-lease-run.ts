import { FlotillaClient } from '@flotilla/client';
import { delay } from '@flotilla/runtime';
import { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { INVARIANTS } from '../invariants/invariants.js';
import { unrest } from '../liveness/rest.js';
import type { Violation } from '../run/run-checker.js';
import { RunDriver, type Wait } from '../run/run-driver.js';
import { NO_WORKLOAD } from '../subjects/no-workload.js';
import { kvApplication } from '../world/application.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** A run in which the owners of locks and leases die beside large writes and changes of leader. */
export interface AbandonedLeasePlan {
  readonly seed: number;
  readonly ttlsMs: readonly number[];
  /** The rate of the links between the servers. */
  readonly bytesPerMs: number;
  readonly latencyMs: number;
  readonly writeBytes: number;
  /** The mean pauses between two large writes, and between two changes of leader. */
  readonly writePauseMs: number;
  readonly termMs: number;
  /** Whether the leader that has granted the leases stays until the longest is about to end. */
  readonly hasLongFirstTerm: boolean;
}

const GROUP = 1;
const WAIT: Wait = { withinMs: 3_600_000, otherwise: 'liveness' };
/** For the election itself, the grace of a new leader, and the entry that ends the lease, in ms. */
const SLACK_MS = 3_000;
const POLL_MS = 500;
/** A long first term ends with a write this long before the end of the longest lease, in ms. */
const LAST_WRITE_MS = 7_000;

export function drawAbandonedLeasePlan(seed: number): AbandonedLeasePlan {
  const prng = new Prng(`${seed}/abandoned leases`);
  return {
    seed,
    ttlsMs: [3_000, 10_000, 20_000, 45_000, prng.pick([120_000, 300_000])],
    bytesPerMs: prng.pick([250, 1_000, 125_000, 125_000]),
    writeBytes: prng.pick([600_000, 1_000_000]),
    writePauseMs: prng.pick([1_500, 6_000]),
    termMs: prng.pick([700, 3_000, 12_000]),
    hasLongFirstTerm: seed % 2 === 1,
    latencyMs: seed % 2 === 0 ? 40 : 1,
  };
}

/**
 * The delay that docs/reference/guarantees.md allows a lease while leaders change beside large writes, in ms.
 *
 * @param writeMs How long the links need for such a write
 */
function delayMsMax(ttlMs: number, writeMs: number, writeBytes: number): number {
  const backlogMs = Math.max(writeMs, 1_000);
  if (ttlMs > 20_000 + 4 * backlogMs) return Math.min(ttlMs / 2, 30_000) + 2 * writeMs;
  return ttlMs + 5_000 + Math.max(2 * backlogMs, Math.min(writeBytes / 28, 60_000)) + 2 * writeMs;
}

/** Checks that no lease of a dead owner ends early, and none later than is promised. */
export class AbandonedLeaseRun {
  readonly #plan: AbandonedLeasePlan;
  readonly #prng: Prng;
  readonly #driver: RunDriver;
  readonly #cluster: SimulatedCluster;
  readonly #over = new AbortController();

  constructor(plan: AbandonedLeasePlan) {
    this.#plan = plan;
    this.#prng = new Prng(`${plan.seed}/owners`);
    // Fewer ticks save processor time.
    const ticks = { tickMs: 100, heartbeatMs: 100, electionTimeoutMs: 1_000 };
    this.#driver = new RunDriver({
      seed: plan.seed,
      cluster: {
        nodes: 3,
        config: { ...ticks, numGroups: 1, rebalanceIntervalMs: 0 },
        segmentBytes: 4 * 1_048_576,
        latency: plan.latencyMs,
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
  async run(): Promise<Violation | undefined> {
    const [driver, cluster] = [this.#driver, this.#cluster];
    await driver.run(async () => {
      cluster.background('start', cluster.start());
      await driver.until(() => unrest(cluster, [...cluster.nodes.values()]), WAIT);
      for (const from of cluster.names)
        for (const to of cluster.names) cluster.network.setBandwidth(1_000 * this.#plan.bytesPerMs, from, to);
      await driver.settle('the ends of all leases', this.#calls(), WAIT);
    });
    return driver.checker.violation;
  }

  async #calls(): Promise<void> {
    const { ttlsMs, writeBytes, writePauseMs, termMs, hasLongFirstTerm } = this.#plan;
    const [writer, reader] = [await this.#connect('writer'), await this.#connect('reader')];
    const owners = await Promise.all(ttlsMs.flatMap((ttlMs) => [this.#own(ttlMs, 'lock'), this.#own(ttlMs, 'lease')]));
    const write = (): Promise<unknown> => writer.put('large', new Uint8Array(writeBytes));
    const changeLeaders = async (): Promise<void> => {
      if (hasLongFirstTerm) {
        await delay(this.#cluster.director, Math.max(...ttlsMs) - LAST_WRITE_MS);
        await Promise.allSettled([write()]);
        await Promise.allSettled([this.#changeLeader()]);
      }
      await this.#repeat(termMs, () => this.#changeLeader());
    };
    const load = Promise.all([this.#repeat(writePauseMs, write), changeLeaders()]);
    await Promise.all(owners.map((abandon) => abandon(reader))).finally(() => this.#over.abort());
    await load;
  }

  #changeLeader(): Promise<unknown> {
    const leader = this.#cluster.leader(GROUP)?.nodeId;
    return this.#cluster.admin.transfer(GROUP, this.#prng.pick([1, 2, 3].filter((node) => node !== leader)));
  }

  #connect(name: string): Promise<FlotillaClient> {
    const { world, network, endpoints } = this.#cluster;
    const runtime = world.createRuntime();
    return FlotillaClient.connect({ endpoints, runtime, transports: [network.transport(name, { runtime })] });
  }

  /** Calls fail while leaders change, and the next one comes anyway. */
  async #repeat(pauseMs: number, call: () => Promise<unknown>): Promise<void> {
    while (!this.#over.signal.aborted) {
      await delay(this.#cluster.director, this.#prng.integer(1, 2 * pauseMs));
      await Promise.allSettled([call()]);
    }
  }

  /** Takes a lock or a lease. The result cuts its owner off at some time, and waits for the end. */
  async #own(ttlMs: number, kind: 'lock' | 'lease'): Promise<(reader: FlotillaClient) => Promise<void>> {
    const { director, network } = this.#cluster;
    const name = `${kind}-${ttlMs}`;
    const client = await this.#connect(name);
    const held =
      kind === 'lock' ? await client.lock(`job-${ttlMs}`, { ttlMs }) : await client.lease({ ttlMs, key: name });
    const id = 'lease' in held ? held.lease : held.id;
    return async (reader) => {
      await delay(director, this.#prng.integer(1, Math.min(ttlMs, 20_000)));
      network.isolate(name);
      const diedAtMs = director.now();
      const aliveMs = await this.#lastSeenMs(reader, id, diedAtMs);
      const { bytesPerMs, writeBytes } = this.#plan;
      const limitMs = ttlMs + delayMsMax(ttlMs, writeBytes / bytesPerMs, writeBytes) + SLACK_MS;
      const what = `a ${kind} of ${ttlMs} ms`;
      if (aliveMs > limitMs) violated('abandoned-lease', `${what} outlived its owner by ${Math.round(aliveMs)} ms`);
      if (!held.signal.aborted) violated('lease-ends-early', `${what} ended while it was trusted`);
    };
  }

  /** Resolves when a lease has ended, to the last time after `sinceMs` at which it still existed. */
  async #lastSeenMs(reader: FlotillaClient, id: number, sinceMs: number): Promise<number> {
    const { director } = this.#cluster;
    for (let seenMs = 0; ; await delay(director, POLL_MS)) {
      const askedMs = director.now() - sinceMs;
      const [answer] = await Promise.allSettled([reader.leases.get(id)]);
      if (answer.status === 'rejected') continue;
      if (answer.value === undefined) return seenMs;
      seenMs = askedMs;
    }
  }
}
