import {
  type ClusterEvent,
  ClusterNode,
  type ClusterNodeConfig,
  type ClusterNodeOptions,
  type GroupObserver,
} from '@flotilla/cluster';
import { type FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { VirtualRuntime } from '@flotilla/runtime/virtual';
import type { MemoryNetwork } from '@flotilla/transport/memory';
import { noMoveDuringAnElection } from '../invariants/control-plane-rules.js';
import type { NodeEnd, Observer, ReplicaId } from '../observation/observation.js';
import type { Application, ApplicationInstance } from './application.js';
import { simulatedMachineFolders, simulatedUsage } from './machine-folders.js';
import { ObservedLog } from './observed-log.js';
import { observeStateMachine } from './observed-state-machine.js';
import { ShortLogs } from './short-logs.js';
import type { SimulatedDisk } from './simulated-disk.js';

export interface ObservedProcessOptions {
  readonly name: string;
  /** The host name on the network. */
  readonly host: string;
  /** 1 for the first process of the computer. */
  readonly number: number;
  readonly runtime: VirtualRuntime;
  readonly network: MemoryNetwork;
  readonly disk: SimulatedDisk;
  readonly config: ClusterNodeConfig;
  readonly application: Application;
  readonly observer: Observer;
  /** Called if the node fails to start or fails later. At most once, and never after `end`. */
  readonly onFailed: (error: FlotillaError) => void;
}

/** One process of a simulated node. It reports everything that the node does to an observer. */
export class ObservedProcess {
  readonly number: number;
  readonly runtime: VirtualRuntime;
  readonly #options: ObservedProcessOptions;
  readonly #replicas = new Map<number, ReplicaId>();
  #instance: ApplicationInstance | undefined;
  #node: ClusterNode | undefined;
  /** Taken from the trace of the Raft cores, which start only after the node has its id. */
  #nodeId = 0;
  #hasEnded = false;
  #failure: FlotillaError | undefined;

  constructor(options: ObservedProcessOptions) {
    this.number = options.number;
    this.runtime = options.runtime;
    this.#options = options;
  }

  /** The node, once it listens. */
  get node(): ClusterNode | undefined {
    return this.#node;
  }

  /** Why the node failed. */
  get failure(): FlotillaError | undefined {
    return this.#failure;
  }

  /** Resolves once the node listens or has failed to start. Never resolves if the process dies first. */
  async start(): Promise<void> {
    const { name, number, observer } = this.#options;
    observer.observe({ kind: 'node-started', node: name, life: number });
    try {
      const node = await this.#open();
      if (this.#hasEnded) return;
      this.#node = node;
      this.#instance?.started?.(node);
      this.#watch(node);
    } catch (error) {
      this.#failed(toFlotillaError(error));
    }
  }

  async #open(): Promise<ClusterNode> {
    const { name, host, runtime, network, disk, config, application } = this.#options;
    const storage = await disk.open(runtime);
    const { files } = disk;
    const instance = application.open({ node: name, runtime, files, disk });
    this.#instance = instance;
    if (this.#hasEnded) instance.end?.();
    const shortLogs = new ShortLogs();
    const log = async (worker: number): Promise<ObservedLog> =>
      new ObservedLog(await storage.log(worker), this.#observer, name, this.number, shortLogs);
    const measured = application.measuresDisks === true && { usage: async () => simulatedUsage(files) };
    const options: ClusterNodeOptions = {
      config,
      transports: [network.transport(host, { runtime })],
      ...(application.isOnDisk === true || measured !== false
        ? { storage: { ...storage, log, machineFolders: { ...simulatedMachineFolders(files), ...measured } } }
        : { log, snapshots: storage.snapshots, catalog: storage.catalog }),
      runtime,
      stateMachine: (group) =>
        observeStateMachine(
          shortLogs.watch(group, instance.stateMachine(group)),
          () => this.#replica(group),
          this.#observer,
          (error) => this.#failed(toFlotillaError(error)),
        ),
      observers: [this.#groupObserver()],
      rebalancerParts: noMoveDuringAnElection(
        () => this.#node,
        (violation) => this.#failed(toFlotillaError(violation)),
      ),
      trace: (group, event) => {
        this.#nodeId = event.id;
        this.#observer.observe({ kind: 'trace', replica: this.#replica(group), event });
      },
      onEvent: (event) => this.#event(event),
    };
    return instance.startNode?.(options) ?? ClusterNode.start(options);
  }

  setQuota(bytes: number | undefined): void {
    this.runtime.nextTurn(() => this.#instance?.setQuota?.(bytes));
  }

  #groupObserver(): GroupObserver {
    const { observe } = this.#observer;
    return {
      confChangeApplied: (change) => observe({ kind: 'conf-change', replica: this.#replica(change.group), change }),
      appliedTo: (group, index) => observe({ kind: 'watermark', replica: this.#replica(group), index }),
      groupStopped: (group, error) => {
        observe({ kind: 'group-stopped', replica: this.#replica(group), error });
        // The other groups of the node continue, but its disk cannot be trusted: the operator replaces it.
        if (isFlotillaError(error, 'StorageCorrupt')) this.#failed(error);
        // A failed write of a machine stops its replica until the operator restarts the process.
        if (this.#options.application.isOnDisk === true && isFlotillaError(error, 'StorageFailed')) this.#failed(error);
      },
      groupAdded: (group) => observe({ kind: 'group-opened', replica: this.#replica(group) }),
      messageLeaves: (group, message) => observe({ kind: 'message-leaves', replica: this.#replica(group), message }),
      groupRemoved: (group) => observe({ kind: 'group-dropped', replica: this.#replica(group) }),
    };
  }

  /** Drops all observations once the process has ended. */
  readonly #observer: Observer = {
    observe: (observation) => {
      if (!this.#hasEnded) this.#options.observer.observe(observation);
    },
  };

  #event(event: ClusterEvent): void {
    this.#observer.observe({ kind: 'cluster-event', node: this.#options.name, life: this.number, event });
  }

  #watch(node: ClusterNode): void {
    const failed = (): void => {
      node.whenReady().catch((error: unknown) => this.#failed(toFlotillaError(error)));
    };
    node.watchLifecycle(({ phase }) => {
      if (phase === 'failed') failed();
    });
    if (node.lifecycle.phase === 'failed') failed();
  }

  /** Replica ids are cached, since every observation carries one. */
  #replica(group: number): ReplicaId {
    const nodeId = this.#nodeId;
    let replica = this.#replicas.get(group);
    if (replica === undefined || replica.nodeId !== nodeId) {
      replica = { node: this.#options.name, life: this.number, nodeId, group };
      this.#replicas.set(group, replica);
    }
    return replica;
  }

  #failed(error: FlotillaError): void {
    if (this.#hasEnded || this.#failure !== undefined) return;
    this.#failure = error;
    this.#options.onFailed(error);
  }

  /** Stops the node gracefully. */
  async stop(): Promise<void> {
    await this.#instance?.stop?.();
    await this.#node?.stop();
  }

  /** Halts the timers of the process, and stops observing it. */
  end(how: NodeEnd): void {
    const { observer, name } = this.#options;
    this.#hasEnded = true;
    this.runtime.halt();
    this.#instance?.end?.();
    observer.observe({ kind: 'node-ended', node: name, life: this.number, how });
  }
}
