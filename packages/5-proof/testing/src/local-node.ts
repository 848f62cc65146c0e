import type { FlotillaClient } from '@flotilla/client';
import { ClusterNode, SessionStateMachine, type StateMachine } from '@flotilla/cluster';
import { invariant } from '@flotilla/errors';
import { type Gateway, startGateway } from '@flotilla/gateway';
import { type KvNode, type KvNodeOptions, startKvNode } from '@flotilla/kv/endpoint';
import { deploysOf, instancesOf, isDatabase, type ProgramDeploys, storesOfMachines } from '@flotilla/machine/internal';
import { ANY_VERSION } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { TemporaryFolder, TemporaryMember } from '@flotilla/sqlite-engine/internal/temporary';
import type { NodeStorage } from '@flotilla/storage';
import { ownTenants } from '@flotilla/tenants/internal';
import { InProcessNode } from './in-process-cluster.js';
import type { LocalCode } from './local-code.js';
import type { LocalDisk } from './local-disk.js';

/** Creates the machine over bytes of one group, in its first state. */
export type ByteMachineFactory = (group: number) => StateMachine;

type MachineOptions = Parameters<typeof storesOfMachines>[1];

/** A node, and its endpoint for clients if it has the key-value store. */
type Serving = Pick<KvNode, 'node' | 'stop'> &
  Partial<Pick<KvNode, 'endpoint'>> & {
    readonly gateway?: Gateway;
    readonly machines?: Pick<ReturnType<typeof storesOfMachines>, 'groups' | 'startDueTimers' | 'pendingWork'>;
    readonly tenants?: TemporaryMember | undefined;
    readonly deploys?: ProgramDeploys;
    readonly drain?: (graceEnded: AbortSignal) => Promise<void>;
  };

/** Shorter than the grace of a real member, so that a test with a hanging effect ends within the usual 5 s (ms). */
const GRACE_MS = 3_000;

/** A node of a `LocalCluster`, on any runtime. */
export class LocalNode extends InProcessNode<Serving, LocalDisk> {
  /** Set from the end of a start until a stop or crash begins. */
  serving: Serving | undefined;
  /** The code for the next start. */
  machine: LocalCode | ByteMachineFactory | undefined;
  /** Has the files of its tenants, from the first start at which its cluster has had a database. */
  #folder: TemporaryFolder | undefined;

  start(options: () => KvNodeOptions, forMachines?: MachineOptions): Promise<void> {
    return this.startProcess(async () => {
      const storage = await this.disk.open();
      const [{ machine }, all] = [this, { ...options(), storage }];
      if (typeof machine === 'object') return (this.serving = await this.#serveMachines(machine, all, forMachines));
      return (this.serving = await (machine === undefined ? serveKeys(all) : serveBytes(machine, all)));
    });
  }

  async #serveMachines(
    { machines: byName, databases, engine, name, files }: LocalCode,
    options: KvNodeOptions & { readonly storage: NodeStorage },
    forMachines: MachineOptions,
  ): Promise<Serving> {
    const opened = Promise.withResolvers<Gateway>();
    const client: Gateway['client'] = async (call) => (await opened.promise).client(call);
    const machines = storesOfMachines(byName, { ...forMachines, client });
    const [{ groups, drain }, { runtime = systemRuntime }] = [machines, options];
    const deploys = deploysOf(groups, { client, name, code: files });
    const folder = engine && (this.#folder ??= engine.createFolder());
    const parts = { groups, runtime, databases, markFolder: () => Promise.resolve() };
    const tenants = folder && (await engine.startMember(folder, parts));
    const storage =
      folder === undefined ? options.storage : { ...options.storage, machineFolders: folder.machineFolders };
    try {
      const serving = await serveKeys({ ...options, storage, groups });
      opened.resolve(serving.gateway);
      return {
        ...serving,
        drain,
        machines,
        tenants,
        deploys,
        stop: () => serving.stop().finally(() => tenants?.stop()),
      };
    } catch (error) {
      tenants?.stop();
      throw error;
    }
  }

  /**
   * The instances or tenants of a machine, as the program of the running node calls them. Once that program is
   * replaced or down, the calls are those of a page that has stayed open.
   */
  callerOf(name: string, client: () => FlotillaClient): object {
    const [code, own] = [this.machine, this.serving?.deploys?.callerOf(name)];
    const machine = typeof code === 'object' ? code.machines.get(name) : undefined;
    invariant(own !== undefined && machine !== undefined, 'only a node that runs a machine calls it');
    const isUp = (): boolean => this.machine === code && this.serving !== undefined;
    const member = { node: () => (isUp() ? own.node() : 0), release: () => (isUp() ? own.release() : ANY_VERSION) };
    if (!isDatabase(machine)) return instancesOf(machine, client, member, name);
    const names = { commands: Object.keys(machine.commands), queries: Object.keys(machine.queries) };
    return ownTenants({ name, code: names, client, ...member });
  }

  /** The timers of a real runtime cannot be halted, so the node is stopped once it has lost its network and disk. */
  async crash(): Promise<void> {
    const { serving } = this;
    if (serving === undefined) return;
    this.kill();
    serving.tenants?.crash();
    await Promise.allSettled([serving.gateway?.stop(), serving.endpoint?.stop(), serving.node.stop()]);
    serving.tenants?.stop();
  }

  /** Deletes the files of its tenants. It must be down. */
  removeFolder(): void {
    this.#folder?.[Symbol.dispose]();
    this.#folder = undefined;
  }

  /** Lets its running effects finish first. */
  async drainAndStop(runtime: Runtime): Promise<void> {
    if (this.serving?.drain !== undefined) {
      const grace = new AbortController();
      const timer = runtime.setTimer(GRACE_MS, () => grace.abort());
      await this.serving.drain(grace.signal);
      timer.cancel();
    }
    await this.stop();
  }

  protected stopNode(node: Serving): Promise<void> {
    this.serving = undefined;
    return node.stop();
  }

  protected onExit(): void {
    this.serving = undefined;
  }
}

async function serveBytes(machine: ByteMachineFactory, options: KvNodeOptions): Promise<Serving> {
  const node = await ClusterNode.start({
    ...options,
    stateMachine: (group) => new SessionStateMachine(machine(group)),
  });
  return { node, stop: () => node.stop() };
}

async function serveKeys(options: KvNodeOptions): Promise<Serving & { readonly gateway: Gateway }> {
  const { runtime = systemRuntime, transports } = options;
  const server = await startKvNode(options);
  const { node, endpoint } = server;
  const gateway = startGateway({ node, endpoint, runtime, transports });
  const stop = async (): Promise<void> => {
    await gateway.stop();
    await server.stop();
  };
  return { node, endpoint, gateway, stop };
}
