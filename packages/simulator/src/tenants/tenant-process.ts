import type { Tenants, TenantTypes } from '@flotilla/client';
import { ClientCaller, instancesFrom } from '@flotilla/client/internal/machine';
import type { ClusterNode, ClusterNodeOptions, StateMachine } from '@flotilla/cluster';
import { invariant, isFlotillaError } from '@flotilla/errors';
import type { Gateway } from '@flotilla/gateway';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import type {
  DatabaseCode,
  LoadedDatabase,
  TemporaryEngine,
  TemporaryFolder,
} from '@flotilla/sqlite-engine/internal/temporary';
import type { NodeStorage } from '@flotilla/storage';
import { readOrZeros } from '@flotilla/storage/internal';
import { TENANT_HISTORY, type TenantGroups, tenantGroups } from '@flotilla/tenants/internal';
import { type ApplicationInstance, type ApplicationLife, kvApplicationWith } from '../world/application.js';
import { DelayedRunner } from './delayed-runner.js';
import { FaultyTenantDisk } from './faulty-tenant-disk.js';
import { MirroredTenantDisk } from './mirrored-tenant-disk.js';
import { SimulatedTenantDisk } from './simulated-tenant-disk.js';

const SCRATCH = 'scratch';

/** The release of a process. */
interface ProcessRelease {
  readonly code: DatabaseCode;
  /** Whether the member compares it with the releases of the others. */
  readonly isChecked: boolean;
}

/** One process of a member with tenants, with the real engine. */
export class TenantProcess implements ApplicationInstance {
  readonly code: DatabaseCode;
  /** The result of the check of its release, once there is one. */
  verdict: 'accepted' | Error | undefined;
  readonly #isChecked: boolean;
  readonly #life: ApplicationLife;
  readonly #release: Promise<LoadedDatabase>;
  readonly #folder: TemporaryFolder;
  readonly #files: MirroredTenantDisk;
  readonly #disk: FaultyTenantDisk;
  #runner: DelayedRunner | undefined;
  #started: { readonly tenants: TenantGroups; readonly server: ApplicationInstance } | undefined;
  #caller: object | undefined;
  #hasEnded = false;

  constructor(life: ApplicationLife, engine: TemporaryEngine, { code, isChecked }: ProcessRelease) {
    const { disk, runtime } = life;
    invariant(disk !== undefined, 'tenants get the disk of their computer');
    this.#life = life;
    this.code = code;
    this.#isChecked = isChecked;
    this.#release = engine.loadDatabase(code);
    this.#folder = engine.createFolder();
    const simulated = new SimulatedTenantDisk(disk.tenantFiles, runtime, () => undefined);
    simulated.remove(SCRATCH);
    this.#files = new MirroredTenantDisk(simulated, this.#folder);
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
    const opened = Promise.withResolvers<Gateway['client']>();
    const client: Gateway['client'] = async (call) => (await opened.promise)(call);
    const tenants = tenantGroups({
      disk: this.#disk,
      runner,
      scratch: SCRATCH,
      tenantBytesMax: release.tenantBytesMax,
      client: this.#isChecked ? client : undefined,
    });
    tenants.accepted.then(
      () => (this.verdict = 'accepted'),
      (error: unknown) => void (isFlotillaError(error, 'InvalidConfig') && (this.verdict = error)),
    );
    let ofGateway = client;
    const groupsWith = (given: Gateway['client']): TenantGroups['groups'] => {
      ofGateway = given;
      return tenants.groups;
    };
    // The gateway also applies idempotency keys.
    const server = kvApplicationWith(groupsWith, { history: TENANT_HISTORY }).open({
      ...this.#life,
      relays: true,
    });
    this.#started = { tenants, server };
    const storage = { ...(options.storage as NodeStorage), machineFolders: files.machineFolders };
    const node = await (server as Required<ApplicationInstance>).startNode({ ...options, storage });
    opened.resolve(ofGateway);
    const { commands, queries } = runner.code;
    const own = { commands, queries, release: runner.code.release.id, node: () => node.nodeId };
    this.#caller = instancesFrom({
      machine: DEFAULT_MACHINE,
      client,
      callerOf: (parts) => new ClientCaller(parts, own),
    });
    return node;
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
