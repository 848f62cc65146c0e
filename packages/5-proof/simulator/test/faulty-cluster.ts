import type { ClusterNodeConfig } from '@flotilla/cluster';
import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { Story } from '../src/story/story.js';
import type { Application } from '../src/world/application.js';
import { SimulatedCluster } from '../src/world/simulated-cluster.js';
import type { SimulatedNode } from '../src/world/simulated-node.js';
import type { FaultAction } from '../src/faults/fault.js';
import { faultOf } from '../src/faults/faults.js';
import { activeFaults } from '../src/faults/active/active-faults.js';
import { countingApplication } from './counting-application.js';

const PUT_EVERY_MS = 100;

/** A cluster of real nodes, into which a test injects one fault. */
export class FaultyCluster {
  readonly world: VirtualWorld;
  readonly cluster: SimulatedCluster;
  readonly crashes: Error[] = [];
  /** The number of acknowledged puts, and the errors of the others. */
  puts = 0;
  readonly refusals: FlotillaError[] = [];
  #actions = 0;
  #writing = false;

  constructor(
    nodes: number,
    config: Partial<ClusterNodeConfig> = {},
    seed = 'faults',
    application: Application = countingApplication,
  ) {
    this.world = new VirtualWorld({ seed });
    this.cluster = new SimulatedCluster({
      world: this.world,
      seed,
      nodes,
      config: { numGroups: 1, ...config },
      segmentBytes: 8_192,
      latency: 1,
      diskLatencyMs: ({ operation }) => (operation === 'writeAt' || operation === 'sync' ? 1 : 0),
      clock: () => ({}),
      application,
      observer: { observe: () => undefined },
      story: new Story({ now: () => this.world.now(), kept: true }),
      onCrash: (error) => this.crashes.push(error),
    });
  }

  /** A running cluster with a continuous writer. */
  static async started(nodes: number, config: Partial<ClusterNodeConfig> = {}): Promise<FaultyCluster> {
    const faulty = new FaultyCluster(nodes, config);
    const { world, cluster } = faulty;
    await world.settle(cluster.start());
    await faulty.until(() => faulty.isHealthy());
    faulty.write();
    await faulty.run(1_000);
    return faulty;
  }

  /** Collects the distinct effects of network faults from now on, as `effect from>to`. */
  networkEffects(): Set<string> {
    const seen = new Set<string>();
    activeFaults(this.cluster);
    const { network } = this.cluster;
    const previous = network.onInjected;
    network.onInjected = (effect, from, to) => {
      seen.add(`${effect} ${from}>${to}`);
      previous?.(effect, from, to);
    };
    return seen;
  }

  /** The mean latency of a few puts at the leader of the data group, including retries, in virtual ms. */
  async putMs(count = 5): Promise<number> {
    const began = this.world.now();
    for (let done = 0; done < count;) {
      const leader = this.cluster.leader(1)?.running;
      const put = leader?.proposeToGroup(1, new Uint8Array(10)).then(
        () => 1,
        () => 0,
      );
      if (put === undefined) await this.run(10);
      else done += await this.world.settle(put, { deadlineMs: 60_000 });
    }
    return (this.world.now() - began) / count;
  }

  node(name: string): SimulatedNode {
    return this.cluster.node(name);
  }

  run(ms: number): Promise<void> {
    return this.world.advance(ms);
  }

  until(condition: () => boolean, deadlineMs = 120_000): Promise<void> {
    return this.world.runUntil(condition, { deadlineMs });
  }

  /** How often a kind of fault was counted. */
  count(kind: string): number {
    return this.cluster.counts.get(kind) ?? 0;
  }

  /** Builds an action by hand. */
  action(kind: string, parts: Partial<FaultAction> = {}): FaultAction {
    return {
      number: this.#actions++,
      atMs: 0,
      kind,
      target: { kind: 'cluster' },
      durationMs: 1_000,
      amount: 0,
      choice: 0.5,
      ...parts,
    };
  }

  inject(action: FaultAction): void {
    void faultOf(action.kind).inject(this.cluster, action);
  }

  heal(action: FaultAction): void {
    void faultOf(action.kind).heal?.(this.cluster, action);
  }

  /** Waits until all computers run, and each group has a leader and its full, odd number of voters. */
  isHealthy(): boolean {
    const { cluster } = this;
    const nodes = [...cluster.nodes.values()];
    const voters = nodes.length % 2 === 0 ? nodes.length - 1 : nodes.length;
    return nodes.every(({ running, isPaused, disk }) => {
      if (running?.lifecycle.phase !== 'ready' || isPaused || disk.files.isDead) return false;
      return cluster.groups.every((group) => {
        const status = running.groupStatuses().find((each) => each.group === group);
        if (status === undefined) return nodes.length > 3;
        return status.leader !== undefined && (nodes.length > 3 || status.members.length === voters);
      });
    });
  }

  /** Waits until several puts have succeeded again. */
  async serves(): Promise<void> {
    const before = this.puts;
    await this.until(() => this.puts >= before + 5);
  }

  /** Writes at the leader of the data group, one put after the other, until the test ends. */
  write(): void {
    if (this.#writing) return;
    this.#writing = true;
    const put = (): void => {
      this.cluster.director.setTimer(PUT_EVERY_MS, put);
      const leader = this.cluster.leader(1);
      const node = leader?.isPaused === true ? undefined : leader?.running;
      if (node === undefined) return;
      node.proposeToGroup(1, new Uint8Array(700)).then(
        () => this.puts++,
        (error: unknown) => this.refusals.push(toFlotillaError(error)),
      );
    };
    put();
  }
}
