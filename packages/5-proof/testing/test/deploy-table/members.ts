import { FlotillaClient, type Tenants } from '@flotilla/client';
import { CLUSTER_LEVEL } from '@flotilla/cluster';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { groupOfVshard, METADATA_GROUP, vshardOfKey } from '@flotilla/routing';
import { delay, type Runtime } from '@flotilla/runtime';
import { headOfTenant } from '@flotilla/tenants/internal';
import { MemoryNetwork } from '@flotilla/transport/memory';
import type { LocalCode } from '../../src/local-code.js';
import { MemoryDisk } from '../../src/local-disk.js';
import { LocalNode } from '../../src/local-node.js';
import type { Shop } from './application.js';

const [GROUPS, REPLICAS] = [3, 3];
const POLL_MS = 100;

/** The nodes of a `LocalCluster`, whose releases have the files that a real member reads. */
export class Members implements AsyncDisposable {
  readonly all: readonly LocalNode[];
  readonly #runtime: Runtime;
  readonly #network: MemoryNetwork;
  #client: FlotillaClient | undefined;

  constructor(runtime: Runtime, size: number) {
    this.#runtime = runtime;
    const network = (this.#network = new MemoryNetwork({ runtime }));
    this.all = Array.from(
      { length: size },
      (_, at) => new LocalNode({ name: `n${at + 1}`, network, disk: new MemoryDisk(runtime) }),
    );
  }

  /** Resolves once the cluster has its level, and the replicas are spread over all members. */
  async found(release: LocalCode): Promise<void> {
    await Promise.all(this.all.map((member) => this.restart(member, release)));
    const isSettled = (member: LocalNode): boolean =>
      member.node.node.status().clusterLevel === CLUSTER_LEVEL && this.groupsOf(member).length > 0;
    const replicas = (): number => this.all.flatMap((member) => this.groupsOf(member)).length;
    while (!this.all.every(isSettled) || replicas() !== GROUPS * REPLICAS) await delay(this.#runtime, POLL_MS);
  }

  /** Resolves once the member is ready, and has accepted the release. */
  async restart(member: LocalNode, release: LocalCode): Promise<void> {
    const [runtime, { name, address }] = [this.#runtime, member];
    await member.drainAndStop(runtime);
    member.machine = release;
    await member.start(() => ({
      config: { nodeName: name, listen: [address], seeds: this.#seeds, numGroups: GROUPS, replicationFactor: REPLICAS },
      transports: [this.#network.transport(name, { runtime })],
      runtime,
    }));
    await member.node.node.whenReady();
    await member.node.deploys?.accepted;
  }

  get #seeds(): string[] {
    return this.all.map(({ address }) => address);
  }

  /** The data groups of which a member has a replica. */
  groupsOf(member: LocalNode): number[] {
    return member.node.node.groupStatuses().flatMap(({ group }) => (group === METADATA_GROUP ? [] : group));
  }

  /** The key of one tenant in each group. */
  keys(): string[] {
    const routing = (this.all[0] as LocalNode).node.node.routing();
    const byGroup = new Map<number | undefined, string>();
    for (let at = 0; byGroup.size < GROUPS; at++)
      byGroup.set(groupOfVshard(routing, vshardOfKey(headOfTenant(`team${at}`))), `team${at}`);
    return [...byGroup.values()];
  }

  /** The tenants as the program of a running member calls them. */
  async tenantsOf(member: LocalNode): Promise<Tenants<Shop>> {
    const client = await member.node.gateway!.client();
    return member.callerOf(DEFAULT_MACHINE, () => client) as Tenants<Shop>;
  }

  async tenantsOfClient(): Promise<Tenants<Shop>> {
    const runtime = this.#runtime;
    this.#client ??= await FlotillaClient.connect({
      endpoints: this.#seeds,
      transports: [this.#network.transport('client', { runtime })],
      runtime,
    });
    return this.#client.machine<Shop>();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.close();
    await Promise.all(this.all.map((member) => member.stop().finally(() => member.removeFolder())));
  }
}
