import type { ClusterNodeConfig } from '@flotilla/cluster';
import { type KvNode, startKvNode } from '@flotilla/kv/endpoint';
import { groupsWithSessions } from '@flotilla/kv/internal/endpoint';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import type { Prng, VirtualRuntime, VirtualWorld } from '@flotilla/runtime/virtual';
import { type KeptTenants, keepTenants, TENANT_HISTORY } from '@flotilla/tenants/internal';
import { addressOf } from '@flotilla/testing/internal';
import type { MemoryNetwork } from '@flotilla/transport/memory';
import { SimulatedDisk } from '../world/simulated-disk.js';
import { FolderNode } from './disk-nodes.js';
import { ModelRunner } from './model-runner.js';
import { SimulatedTenantDisk } from './simulated-tenant-disk.js';

/** What the computers of a run share. */
export interface TenantWorld {
  readonly world: VirtualWorld;
  readonly network: MemoryNetwork;
  readonly prng: Prng;
  readonly config: Omit<ClusterNodeConfig, 'listen'>;
  /** Called before each step on the files of tenants. It may cut the power. */
  readonly beforeStep: (computer: TenantComputer) => void;
  /** Hears of what can only follow from damage, or from a bug. */
  readonly sawDamage: (what: string) => void;
}

interface Process {
  readonly runtime: VirtualRuntime;
  readonly disk: SimulatedTenantDisk;
  readonly tenants: KeptTenants;
  server: KvNode | undefined;
}

/** A simulated computer with a member that has tenants. */
export class TenantComputer {
  readonly name: string;
  /** Undefined while it is down. */
  process: Process | undefined;
  readonly #shared: TenantWorld;
  /** For the log and the snapshots. Their calls take time, so that files change while a snapshot is sent. */
  readonly #storage: SimulatedDisk;
  #files = new FolderNode();

  constructor(name: string, shared: TenantWorld) {
    this.name = name;
    this.#shared = shared;
    const latencyMs = ({ path }: { readonly path: string }): number => (path.startsWith('snap') ? 4 : 1);
    this.#storage = new SimulatedDisk({ prng: shared.prng, segmentBytes: 262_144, latencyMs });
  }

  /** Never resolves if the power is cut first. */
  async start(): Promise<void> {
    const { world, network, config, beforeStep, sawDamage } = this.#shared;
    const { name } = this;
    const runtime = world.createRuntime();
    const isAlive = (): boolean => this.process?.runtime === runtime;
    const report = (what: string): void => {
      if (isAlive()) sawDamage(`${name}: ${what}`);
    };
    const disk = new SimulatedTenantDisk(this.#files, runtime, () => isAlive() && beforeStep(this));
    const runner = new ModelRunner(disk, runtime, (key) =>
      report(`a call on ${key} has read a file that is not exact`),
    );
    const groups = groupsWithSessions();
    const tenants = keepTenants(groups, runtime, {
      disk,
      databases: new Map([[DEFAULT_MACHINE, { runner, scratch: 'scratch', tenantBytesMax: 2 ** 30 }]]),
      markFolder: () => Promise.resolve(),
    });
    const process: Process = (this.process = { runtime, disk, tenants, server: undefined });
    const storage = await this.#storage.open(runtime);
    process.server = await startKvNode({
      config: { ...config, listen: [addressOf(name)] },
      transports: [network.transport(name, { runtime })],
      storage: { ...storage, machineFolders: disk.machineFolders },
      runtime,
      groups,
      history: TENANT_HISTORY,
      observers: [{ groupStopped: (group, error) => report(`group ${group} has stopped: ${error.message}`) }],
      onEvent: (event) =>
        (event.name === 'storage.renewed' || event.name === 'storage.damaged') && report(event.damage),
    });
  }

  /** What the process still does in this step goes to files that nobody reads again. */
  cutPower(): void {
    const { network, prng } = this.#shared;
    if (this.process === undefined) return;
    this.process.runtime.halt();
    this.process = undefined;
    network.crash(this.name, { peers: 'reset' });
    this.#files = this.#files.afterPowerCut(({ count }) => prng.integer(0, count));
    this.#storage.crash(({ count }) => prng.integer(0, count - 1));
  }
}
