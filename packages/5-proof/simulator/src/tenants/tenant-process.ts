import type { Tenants, TenantTypes } from '@flotilla/client';
import type { ClusterNode, ClusterNodeOptions, StateMachine } from '@flotilla/cluster';
import { invariant, isFlotillaError } from '@flotilla/errors';
import type { Gateway } from '@flotilla/gateway';
import type { KvGroups } from '@flotilla/kv';
import { machineStatus } from '@flotilla/kv/internal/endpoint';
import { deploysOf, isDatabase, type MachinesByName, storesOfMachines } from '@flotilla/machine/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import type { SqliteDefinition, TemporaryEngine, TemporaryFolder } from '@flotilla/sqlite-engine/internal/temporary';
import type { MachineFolders, NodeStorage } from '@flotilla/storage';
import { readOrZeros } from '@flotilla/storage/internal';
import {
  type DatabaseOptions,
  type KeptTenants,
  keepTenants,
  ownTenants,
  TENANT_HISTORY,
} from '@flotilla/tenants/internal';
import { simulatedCodeOf } from '../deploys/simulated-code.js';
import { type ApplicationInstance, type ApplicationLife, kvApplicationWith } from '../world/application.js';
import { withLeavingMarks } from '../world/leaving-marks.js';
import { DelayedRunner } from './delayed-runner.js';
import { FaultyTenantDisk } from './faulty-tenant-disk.js';
import { MirroredTenantDisk } from './mirrored-tenant-disk.js';
import { SimulatedTenantDisk } from './simulated-tenant-disk.js';

const SCRATCH = 'scratch';

/** The release of a process. */
interface ProcessRelease {
  readonly machines: MachinesByName;
  /** What the database `default` was made of, if there is one. */
  readonly code?: SqliteDefinition;
  /** Whether the member compares its databases with those of the others. */
  readonly isChecked: boolean;
}

/** One process of a member with tenants, with the real engine. */
export class TenantProcess implements ApplicationInstance {
  /** The result of the check of its release, once there is one. */
  verdict: 'accepted' | Error | undefined;
  readonly #life: ApplicationLife;
  readonly #engine: TemporaryEngine;
  readonly #release: ProcessRelease;
  readonly #folder: TemporaryFolder;
  readonly #files: MirroredTenantDisk;
  readonly #disk: FaultyTenantDisk;
  readonly #machineFolders: MachineFolders;
  readonly #databases = new Map<string, DatabaseOptions & { readonly runner: DelayedRunner }>();
  #started:
    | { readonly groups: KvGroups; readonly tenants: KeptTenants; readonly server: ApplicationInstance }
    | undefined;
  #caller: object | undefined;
  #hasEnded = false;

  constructor(life: ApplicationLife, engine: TemporaryEngine, release: ProcessRelease) {
    const { disk, runtime } = life;
    invariant(disk !== undefined, 'tenants get the disk of their computer');
    this.#life = life;
    this.#engine = engine;
    this.#release = release;
    this.#folder = engine.createFolder();
    const simulated = new SimulatedTenantDisk(disk.tenantFiles, runtime, () => undefined);
    simulated.remove(SCRATCH);
    this.#files = new MirroredTenantDisk(simulated, this.#folder);
    this.#disk = new FaultyTenantDisk(this.#files, disk);
    const isEmpty = (group: number): boolean => simulated.list(simulated.folderOf(group)).length === 0;
    this.#machineFolders = withLeavingMarks(this.#files.machineFolders, disk.files, isEmpty);
  }

  get code(): SqliteDefinition | undefined {
    return this.#release.code;
  }

  /** The id of its release, as its status shows it. */
  get releaseId(): string | undefined {
    return this.#started && machineStatus(this.#started.groups).machines?.databases?.[DEFAULT_MACHINE]?.release?.id;
  }

  async startNode(options: ClusterNodeOptions): Promise<ClusterNode> {
    const [{ machines, isChecked }, databases] = [this.#release, this.#databases];
    await this.#startRunners();
    if (this.#hasEnded) this.end();
    const opened = Promise.withResolvers<Gateway['client']>();
    const client: Gateway['client'] = async (call) => (await opened.promise)(call);
    const { groups } = storesOfMachines(machines, { client, printsFailures: false });
    const deploys = deploysOf(groups, { client: isChecked ? client : undefined, code: simulatedCodeOf(machines) });
    const tenants = keepTenants(groups, this.#life.runtime, {
      disk: this.#disk,
      databases,
      markFolder: () => Promise.resolve(),
    });
    deploys.accepted.then(
      () => (this.verdict = 'accepted'),
      (error: unknown) => {
        if (isFlotillaError(error, 'InvalidConfig')) this.verdict = error;
      },
    );
    let ofGateway = client;
    const groupsWith = (given: Gateway['client']): KvGroups => {
      ofGateway = given;
      return groups;
    };
    // The gateway also applies idempotency keys.
    const server = kvApplicationWith(groupsWith, { history: TENANT_HISTORY }).open({ ...this.#life, relays: true });
    this.#started = { groups, tenants, server };
    const storage = { ...(options.storage as NodeStorage), machineFolders: this.#machineFolders };
    const node = await (server as Required<ApplicationInstance>).startNode({ ...options, storage });
    opened.resolve(ofGateway);
    const code = databases.get(DEFAULT_MACHINE)?.runner.code;
    this.#caller = code && ownTenants({ name: DEFAULT_MACHINE, code, client, ...deploys.callerOf(DEFAULT_MACHINE) });
    return node;
  }

  async #startRunners(): Promise<void> {
    const [files, { runtime }] = [this.#files, this.#life];
    for (const [name, machine] of this.#release.machines) {
      if (!isDatabase(machine)) continue;
      const [loaded, scratch] = [
        await this.#engine.loadDatabase(machine as object as SqliteDefinition),
        `${SCRATCH}/${name}`,
      ];
      const started = await loaded.startRunner(files.realPathOf(scratch), runtime);
      const runner = new DelayedRunner(started, runtime, files.realPathOf(''));
      this.#databases.set(name, { runner, scratch, tenantBytesMax: loaded.tenantBytesMax });
    }
  }

  /** The tenants as the program of this member calls them: each call carries the id of its release. */
  tenants<T extends TenantTypes>(): Tenants<T> {
    invariant(this.#caller !== undefined, 'only a member that listens makes calls');
    return this.#caller as Tenants<T>;
  }

  stateMachine(group: number): StateMachine {
    invariant(this.#started !== undefined, 'only a node opens groups');
    return this.#started.server.stateMachine(group);
  }

  async stop(): Promise<void> {
    await this.#started?.server.stop?.();
  }

  end(): void {
    this.#hasEnded = true;
    for (const { runner } of this.#databases.values()) runner.stop();
    this.#files.end();
    this.#folder[Symbol.dispose]();
  }

  /** Whether each of its files should be as its record says. */
  get isAtRest(): boolean {
    const replicas = this.#started?.tenants.replicas.all() ?? [];
    return replicas.every(({ large, files }) => large.all.length === 0 && files.doubted.length === 0);
  }

  /** A tenant's file and its second one, which are empty if they are missing. Undefined without a replica. */
  filesOf(group: number, key: string): readonly Uint8Array[] | undefined {
    const paths = this.#started?.tenants.replicas.find(group)?.files.pathsOf(key);
    if (paths === undefined) return undefined;
    return [paths.file, paths.checksums].map((path) => {
      const file = this.#files.open(path);
      return readOrZeros(file, 0, new Uint8Array(file?.size ?? 0));
    });
  }
}
