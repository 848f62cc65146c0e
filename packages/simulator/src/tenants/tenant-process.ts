import type { ClusterNode, ClusterNodeOptions, StateMachine } from '@flotilla/cluster';
import { invariant } from '@flotilla/errors';
import type { LoadedDatabase, TemporaryFolder } from '@flotilla/sqlite-engine/internal/temporary';
import type { NodeStorage } from '@flotilla/storage';
import { readOrZeros } from '@flotilla/storage/internal';
import { TENANT_HISTORY, type TenantGroups, tenantGroups } from '@flotilla/tenants/internal';
import { type ApplicationInstance, type ApplicationLife, kvApplicationWith } from '../world/application.js';
import { DelayedRunner } from './delayed-runner.js';
import { FaultyTenantDisk } from './faulty-tenant-disk.js';
import { MirroredTenantDisk } from './mirrored-tenant-disk.js';
import { SimulatedTenantDisk } from './simulated-tenant-disk.js';

const SCRATCH = 'scratch';

/** One process of a member with tenants, with the real engine. */
export class TenantProcess implements ApplicationInstance {
  readonly #life: ApplicationLife;
  readonly #release: Promise<LoadedDatabase>;
  readonly #folder: TemporaryFolder;
  readonly #files: MirroredTenantDisk;
  readonly #disk: FaultyTenantDisk;
  #runner: DelayedRunner | undefined;
  #started: { readonly tenants: TenantGroups; readonly server: ApplicationInstance } | undefined;
  #hasEnded = false;

  /** @param folder An empty one, which it removes when it ends */
  constructor(life: ApplicationLife, release: Promise<LoadedDatabase>, folder: TemporaryFolder) {
    const { disk, runtime } = life;
    invariant(disk !== undefined, 'tenants get the disk of their computer');
    this.#life = life;
    this.#release = release;
    this.#folder = folder;
    const simulated = new SimulatedTenantDisk(disk.tenantFiles, runtime, () => undefined);
    simulated.remove(SCRATCH);
    this.#files = new MirroredTenantDisk(simulated, folder);
    this.#disk = new FaultyTenantDisk(this.#files, disk);
  }

  async startNode(options: ClusterNodeOptions): Promise<ClusterNode> {
    const [files, { runtime }, release] = [this.#files, this.#life, await this.#release];
    const runner = new DelayedRunner(
      await release.startRunner(files.realPathOf(SCRATCH), runtime),
      runtime,
      files.realPathOf(''),
    );
    this.#runner = runner;
    if (this.#hasEnded) this.end();
    const tenants = tenantGroups({
      disk: this.#disk,
      runner,
      scratch: SCRATCH,
      tenantBytesMax: release.tenantBytesMax,
    });
    // The gateway also applies idempotency keys.
    const server = kvApplicationWith(() => tenants.groups, { history: TENANT_HISTORY }).open({
      ...this.#life,
      relays: true,
    });
    this.#started = { tenants, server };
    const storage = { ...(options.storage as NodeStorage), machineFolders: files.machineFolders };
    return await (server as Required<ApplicationInstance>).startNode({ ...options, storage });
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
    this.#runner?.stop();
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
