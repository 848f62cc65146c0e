import type { ClusterNode, ClusterNodeConfig } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { VirtualRuntime, VirtualRuntimeOptions, VirtualWorld } from '@flotilla/runtime/virtual';
import { InProcessNode, type ProcessExit } from '@flotilla/testing/internal';
import type { MemoryNetwork } from '@flotilla/transport/memory';
import type { Observer } from '../observation/observation.js';
import type { Application } from './application.js';
import { ObservedProcess } from './observed-process.js';
import type { SimulatedDisk } from './simulated-disk.js';

export interface SimulatedNodeOptions {
  /** Its name in all observations. */
  readonly name: string;
  /** Its host on the network: `name`, unless it runs on a computer whose own disk is missing. */
  readonly host: string;
  readonly world: VirtualWorld;
  readonly network: MemoryNetwork;
  readonly disk: SimulatedDisk;
  /** The configuration for the next start. */
  readonly config: () => ClusterNodeConfig;
  /** Its clocks, which stay the same across restarts. */
  readonly clock: VirtualRuntimeOptions;
  readonly application: Application;
  readonly observer: Observer;
  /** Called when a process fails. */
  readonly onFailed: (node: SimulatedNode, error: FlotillaError) => void;
}

/** See `SimulatedNode.state`. */
export type SimulatedNodeState = 'down' | 'starting' | 'running' | 'failed';

/** A computer with a disk, a clock, and the process of a node, which may die and start again. */
export class SimulatedNode extends InProcessNode<ClusterNode, SimulatedDisk> {
  readonly #options: SimulatedNodeOptions;
  #process: ObservedProcess | undefined;
  #starts = 0;
  #paused = false;
  #nodeId: number | undefined;
  #driftPpm: number;

  constructor(options: SimulatedNodeOptions) {
    super(options);
    this.#options = options;
    this.#driftPpm = options.clock.driftPpm ?? 0;
  }

  /** The number of the current or latest process; 0 before the first start. */
  get life(): number {
    return this.#starts;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  /** The state of the process. `failed`: the node has failed, but the process has not ended. */
  get state(): SimulatedNodeState {
    if (!this.isUp) return 'down';
    if (this.failure !== undefined) return 'failed';
    return this.running === undefined ? 'starting' : 'running';
  }

  /** The runtime of the running process, if any. */
  get runtime(): VirtualRuntime | undefined {
    return this.#process?.runtime;
  }

  /** Id of the node in its cluster, also while it is down; undefined until it has one, and after a wipe. */
  get nodeId(): number | undefined {
    const id = this.#process?.node?.nodeId ?? 0;
    return id === 0 ? this.#nodeId : id;
  }

  /** How much faster its clock runs than the world's, in parts per million. It persists across restarts. */
  get driftPpm(): number {
    return this.#driftPpm;
  }

  set driftPpm(ppm: number) {
    this.#driftPpm = ppm;
    this.runtime?.setDrift(ppm);
  }

  /** Why the running node failed. */
  get failure(): FlotillaError | undefined {
    return this.#process?.failure;
  }

  /**
   * Starts the node from its disk; does nothing while there is a process. Resolves once the node listens or has failed
   * to start. Never resolves if the process dies first.
   */
  start(): Promise<void> {
    const { name, host, world, network, disk, config, clock, application, observer, onFailed } = this.#options;
    return this.startProcess(async () => {
      const process = new ObservedProcess({
        name,
        host,
        number: ++this.#starts,
        runtime: world.createRuntime({ ...clock, driftPpm: this.#driftPpm }),
        network,
        disk,
        config: config(),
        application,
        observer,
        onFailed: (error) => onFailed(this, error),
      });
      this.#process = process;
      await process.start();
      return process.node;
    });
  }

  /** Stops the node gracefully. Does nothing while it is down, paused or starting. */
  override async stop(): Promise<void> {
    if (!this.#paused) await super.stop();
  }

  /** Kills the process and empties its disk. */
  wipe(): void {
    this.kill();
    this.disk.wipe();
    this.#nodeId = undefined;
    this.#options.observer.observe({ kind: 'node-ended', node: this.name, life: this.#starts, how: 'wiped' });
  }

  /** Copies its disk, and returns the function that kills the process and puts the copy back. @internal */
  copyDisk(): () => void {
    const putBack = this.disk.copy();
    return () => {
      this.kill();
      putBack();
      this.#options.observer.observe({ kind: 'node-ended', node: this.name, life: this.#starts, how: 'put-back' });
    };
  }

  /** Pauses the process and keeps its connections. Its clock either continues or stops too. */
  pause(clock: 'goes-on' | 'stands-still' = 'goes-on'): void {
    if (!this.isUp || this.#paused) return;
    this.#paused = true;
    this.runtime?.pause({ clock });
  }

  /** Limits the data of the running process, in its next turn. Undefined lifts the limit. */
  setQuota(bytes: number | undefined): void {
    this.#process?.setQuota(bytes);
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.runtime?.resume();
  }

  protected async stopNode(): Promise<void> {
    await this.#process?.stop();
  }

  protected onExit(how: ProcessExit): void {
    const process = this.#process;
    this.#nodeId = this.nodeId;
    this.#process = undefined;
    this.#paused = false;
    process?.end(how);
  }
}
