import { isFlotillaError } from '@flotilla/errors';
import type { AnyMachine } from '@flotilla/machine';
import { headKeyOf } from '@flotilla/protocol/internal';
import { groupOfVshard, METADATA_GROUP, vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { LocalCluster } from '../../src/local-cluster.js';
import { DELAY_MS } from './ledger.js';

const [GROUPS, REPLICAS] = [3, 3];
/** Long enough for a timer that was set aside to come back (virtual ms). */
const SETTLE_MS = 12_000;

export type Caller = { of(key: string): Record<string, (...args: unknown[]) => Promise<string | undefined>> };

/** A cluster in virtual time, of which one member gets other releases. */
export class LedgerCluster {
  readonly cluster: LocalCluster;
  readonly #runtime: Runtime;
  /** The member with the fewest replicas. */
  readonly renewed: string;
  /** The key of one instance in each group. */
  readonly keys: ReadonlyMap<number, string>;

  static async run(nodes: number, machine: AnyMachine, play: (ledgers: LedgerCluster) => Promise<void>): Promise<void> {
    const world = new VirtualWorld({ seed: 1 });
    const runtime = world.createRuntime();
    const running = async (): Promise<void> => {
      const config = { numGroups: GROUPS, replicationFactor: REPLICAS };
      await using cluster = await LocalCluster.start({ machine, nodes, runtime, config, onTimerFailed() {} });
      const groups = (): number[][] => cluster.names.map((name) => groupsOf(cluster, name));
      const isSpread = (): boolean =>
        groups().every(({ length }) => length > 0) && groups().flat().length === GROUPS * REPLICAS;
      await cluster.until('spreading the replicas', isSpread, 600_000);
      await play(new LedgerCluster(cluster, runtime));
    };
    await world.settle(running(), { deadlineMs: 1_200_000 });
  }

  private constructor(cluster: LocalCluster, runtime: Runtime) {
    this.cluster = cluster;
    this.#runtime = runtime;
    this.renewed = cluster.names.toSorted(
      (one, other) => groupsOf(cluster, one).length - groupsOf(cluster, other).length,
    )[0]!;
    const keys = new Map<number, string>();
    for (let at = 0; keys.size < GROUPS; at++)
      keys.set(groupOfVshard(cluster.node('n1').routing(), vshardOfKey(headKeyOf(`team${at}`)))!, `team${at}`);
    this.keys = keys;
  }

  /** A key whose group has a replica on the renewed member, and one whose group has none if there is such a group. */
  get nearAndFar(): [near: string, far: string] {
    const own = groupsOf(this.cluster, this.renewed);
    const keys = [...this.keys].toSorted(([one], [other]) => Number(own.includes(other)) - Number(own.includes(one)));
    return [keys[0]![1], keys.at(-1)![1]];
  }

  get client(): Caller {
    return this.cluster.client.machine() as unknown as Caller;
  }

  /** Resolves to the instances as the last of these members calls them. */
  async deploy(machine: AnyMachine, names: readonly string[] = [this.renewed], release?: string): Promise<Caller> {
    let caller: unknown;
    for (const name of names) caller = await this.cluster.restart(name, { machine, ...(release && { release }) });
    return caller as Caller;
  }

  async order(key: string, work: { by: string; to?: string; name: string; args: unknown[] }, caller = this.client) {
    await caller.of(key)['order']!(JSON.stringify(work));
  }

  /** Resolves to `refused`, or to what is stored. */
  async outcomeOf(call: Promise<unknown>, key: string, id: string): Promise<string | undefined> {
    const error = await call.then(
      () => undefined,
      (thrown: unknown) => (isFlotillaError(thrown, 'InvalidArgument') ? thrown : Promise.reject(thrown as Error)),
    );
    const stored = await this.stored(key, id);
    return error === undefined || stored !== undefined
      ? stored
      : error.message.includes('plainData')
        ? 'refused, naming plainData'
        : 'refused';
  }

  stored(key: string, id: string): Promise<string | undefined> {
    return this.client.of(key)['stored']!(id);
  }

  pause(): Promise<void> {
    return delay(this.#runtime, SETTLE_MS);
  }

  runTimers(): Promise<void> {
    return delay(this.#runtime, DELAY_MS + SETTLE_MS);
  }
}

function groupsOf(cluster: LocalCluster, name: string): number[] {
  return cluster
    .node(name)
    .groupStatuses()
    .flatMap(({ group }) => (group === METADATA_GROUP ? [] : group));
}
