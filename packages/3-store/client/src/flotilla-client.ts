import { check, type FlotillaError } from '@flotilla/errors/internal';
import { COPY_MARKS, DEFAULT_MACHINE, MACHINE_NAME } from '@flotilla/protocol/internal';
import { routedGroups } from '@flotilla/routing/internal';
import type { ClientOptions } from './client-options.js';
import { BasicClient } from './core/basic-client.js';
import type { CallGate } from './core/call-gate.js';
import { ClientCore } from './core/client-core.js';
import { type ClientParts, ClientServices } from './core/client-services.js';
import { connectServices, disconnect } from './core/connect-services.js';
import { inScope, type Keyspace, ScopedClient } from './core/scoped-client.js';
import {
  type ClusterLayout,
  exportGroup,
  type ExportOptions,
  findReplicas,
  type GroupExportParts,
  type GroupPage,
  type GroupReplica,
} from './data/group-export.js';
import { checkCall, EXPORT_RULES, REPLICA_RULES } from './data/option-rules.js';
import type { CallOptions } from './data/requests.js';
import type { Keyspaces } from './keyspace/keyspace-api.js';
import { checkKeyspaceName } from './keyspace/keyspace-name.js';
import { ClientCaller } from './machine/client-caller.js';
import type { Instances, MachineTypes, UntypedMachine } from './machine/instances-api.js';
import { instancesFrom } from './machine/instances.js';
import type { Tenants, TenantTypes } from './machine/tenants-api.js';
import { releasesOf } from './releases/cluster-releases.js';
import type { Releases } from './releases/releases-api.js';

/**
 * A client of the key-value store. It learns the groups and leaders from any node, routes each request, and retries
 * when that is safe. One client serves any number of concurrent calls, and sends those of a turn together.
 */
export class FlotillaClient extends ScopedClient {
  readonly #parts: ClientParts;
  /** One for each name, which keeps the order of its commands. */
  readonly #machines = new Map<string, Instances<MachineTypes>>();
  #exportWaitsFor: FlotillaError | undefined;
  #closing: Promise<void> | undefined;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'FlotillaClient';
  }

  private constructor(services: ClientServices, gate?: CallGate) {
    super(new ClientCore(services, { gate }));
    this.#parts = services.parts;
  }

  /** @internal See `lendClient`. */
  behind(gate: CallGate): FlotillaClient {
    return new FlotillaClient(new ClientServices(this.#parts), gate);
  }

  /**
   * Connects to a cluster. One reachable endpoint is enough.
   *
   * Rejects with InvalidConfig or InvalidArgument for bad options, with Unreachable after `connectTimeoutMs`, or with
   * Aborted. Rejects at once if all endpoints refuse permanently (WrongCluster, Unauthorized, IncompatibleVersion).
   */
  static async connect(options: ClientOptions): Promise<FlotillaClient> {
    return new FlotillaClient(await connectServices(options));
  }

  /** The cluster that the client belongs to: 32 hexadecimal digits. */
  get clusterId(): string {
    return this.#parts.view.clusterId ?? '';
  }

  /** The number of pending calls. */
  get pending(): number {
    return this.#parts.engine.pending;
  }

  /**
   * Why the oldest pending call, or else a watch, is being retried, such as a group without a leader. Undefined if none
   * is. Calls retry until their timeout, and watches until they are closed.
   */
  get waitingFor(): FlotillaError | undefined {
    const { engine, admin } = this.#parts;
    return engine.waitingFor() ?? admin.waitingFor ?? this.#exportWaitsFor ?? this.core.services.watchWaitsFor;
  }

  /**
   * A client for one named keyspace, whose keys share a group: a transaction can use any of them. The first write,
   * watch or lock creates it. Until then it reads as empty.
   *
   * @throws {FlotillaError} InvalidArgument
   */
  keyspace(name: string): Keyspace {
    checkKeyspaceName(name);
    return withBoundMethods(inScope(this, { keyspace: name }));
  }

  /**
   * The tenants of a database. `T` is the type of the module that has their code, or of the result of `defineDatabase`.
   */
  machine<T extends TenantTypes = never>(...name: [T] extends [never] ? [never] : [name?: string]): Tenants<T>;
  /**
   * The instances of a typed machine that the members run. It needs only the machine's type, not its code. The name is
   * that in `replicate({ machines })`; leave it out for the machine of `replicate({ machine })`.
   *
   * @throws {FlotillaError} InvalidArgument
   * @example
   * const counter = defineMachine({ initial: () => ({ total: 0 }), commands: { count: (state) => ++state.total } });
   * console.log(await db.machine<typeof counter>('counter').of('visits').count());
   */
  machine<M extends MachineTypes = UntypedMachine>(name?: string): Instances<M>;
  machine<M extends MachineTypes>(...given: [name?: string]): object {
    const name = given.length === 0 ? DEFAULT_MACHINE : (given[0] as string);
    check('name', name, MACHINE_NAME);
    const { gate } = this.core.scope;
    // A call passes the gate as a whole, so its requests must not meet it again.
    const client = gate === undefined ? this : inScope(this, { gate: undefined });
    const instances =
      this.#machines.get(name) ??
      instancesFrom({ machine: name, client: () => client, gate, callerOf: (parts) => new ClientCaller(parts) });
    this.#machines.set(name, instances);
    return instances as Instances<M>;
  }

  /**
   * Lets effects run after a restore of the cluster, or an import of instances. Until then they wait, since the
   * original may have run them. Resolves to whether any were paused. Rejects as `delete` does, and can be repeated.
   */
  async resumeEffects(options?: CallOptions): Promise<boolean> {
    return (await this.delete({ prefix: COPY_MARKS }, options)).deleted > 0;
  }

  /** Lists and drops named keyspaces. */
  get keyspaces(): Keyspaces {
    return this.core.services.named;
  }

  /** Holds the next release of the cluster's databases to some groups, and promotes or withdraws a release. */
  get releases(): Releases {
    return releasesOf({ ...this.#parts, client: this });
  }

  /** The groups and their vShards, which a backup stores beside the data. */
  get layout(): ClusterLayout {
    const { view } = this.#parts;
    const { vshards = [], keyspaces } = view.routing ?? {};
    return { groups: view.routing ? routedGroups(view.routing) : [], vshards, ...(keyspaces && { keyspaces }) };
  }

  /** Reads the whole content of a data group at one revision, of all keyspaces, page by page. */
  exportGroup(group: number, options?: ExportOptions): AsyncGenerator<GroupPage, void, undefined> {
    checkCall(options, EXPORT_RULES);
    return exportGroup(this.#exportParts, group, options);
  }

  /** The progress of the nodes' replicas of these data groups, for a backup of a cluster that has lost its quorum. */
  findReplicas(groupsByNode: ReadonlyMap<number, readonly number[]>, options?: CallOptions): Promise<GroupReplica[]> {
    checkCall(options, REPLICA_RULES);
    return findReplicas(this.#exportParts, groupsByNode, options);
  }

  /** Like `exportGroup`, but reads the applied state of one replica. */
  exportReplica(replica: GroupReplica, options?: CallOptions): AsyncGenerator<GroupPage, void, undefined> {
    checkCall(options, REPLICA_RULES);
    return exportGroup(this.#exportParts, replica.group, { ...options, consistency: 'stale' }, replica);
  }

  get #exportParts(): GroupExportParts {
    return { ...this.#parts, waitsFor: (reason) => (this.#exportWaitsFor = reason) };
  }

  /** Closes the client. Pending calls reject with `Shutdown`. The client of a member stays open until that stops. */
  override close(): Promise<void> {
    if (this.core.scope.gate !== undefined) return Promise.resolve();
    return (this.#closing ??= disconnect(this.core.services));
  }
}

/** A client that shares the connections of a server's own client. */
export interface LentClient {
  readonly client: FlotillaClient;
  /** Releases its locks and leases, and ends its watches. */
  takeBack(): Promise<void>;
}

/** Lends the client of a server to the program around it. */
export function lendClient(own: FlotillaClient, gate: CallGate): LentClient {
  const client = own.behind(gate);
  return { client, takeBack: () => client.core.services.close() };
}

/** Filled on first use: a bundler keeps both classes if they are read when this module loads. */
let keyspaceMembers: readonly (keyof Keyspace)[] | undefined;

/** A keyspace is a plain object, so programs may take it apart: `const { get, put } = client.keyspace('orders')`. */
function withBoundMethods(view: Keyspace): Keyspace {
  const bound: Partial<Record<keyof Keyspace, unknown>> = {};
  keyspaceMembers ??= [BasicClient, ScopedClient]
    .flatMap(({ prototype }) => Reflect.ownKeys(prototype))
    .filter((name) => name !== 'constructor' && name !== 'core') as (keyof Keyspace)[];
  for (const name of keyspaceMembers) {
    const member = view[name];
    bound[name] = typeof member === 'function' ? member.bind(view) : member;
  }
  return bound as Keyspace;
}
