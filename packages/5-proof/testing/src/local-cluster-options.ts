import { OPEN_TELEMETRY } from '@flotilla/client/internal/machine';
import type { ClusterEvent, ClusterNodeConfig } from '@flotilla/cluster';
import { checkOptionNames, checkOptions, FUNCTION, invalidArgument } from '@flotilla/errors/internal';
import type { AnyMachine, Effects, Machines, OpenTelemetry, StandIns, TimerFailure } from '@flotilla/machine/internal';
import { isClockStopped, type Runtime } from '@flotilla/runtime/internal';
import type { MemoryNetwork } from '@flotilla/transport/memory';
import type { LocalDisk } from './local-disk.js';
import type { ByteMachineFactory } from './local-node.js';

export const DEFAULT_NODES = 3;

/** Options for `LocalCluster`. All are optional. */
export interface LocalClusterOptions<M extends AnyMachine = AnyMachine, All extends Machines = Machines> {
  /**
   * A typed machine, which the nodes run beside the key-value store. Or a function that creates a machine over bytes
   * for a group: then there is no client, and `node(name).call` and `query` reach the machines. `start` also takes
   * the module of a database.
   */
  readonly machine?: M | ByteMachineFactory;
  /** Typed machines and databases by name, as for `replicate`. `machine(name)` reaches their instances. */
  readonly machines?: All;
  /** A name for the release of these machines, as for `replicate`. */
  readonly release?: string | undefined;
  /** Called for each timer whose command threw. Default: the failure goes to the console. */
  readonly onTimerFailed?: (failure: TimerFailure) => void;
  /** Functions that run in place of the machines' effects with these names. The other effects run as they are. */
  readonly effects?: NoInfer<StandIns<M>> & Effects;
  /** The module `@opentelemetry/api`, for the nodes and their clients, as for `replicate`. */
  readonly openTelemetry?: OpenTelemetry;
  /** Number of nodes to start (default 3). Their names are n1, n2, … */
  readonly nodes?: number;
  /** Configuration of all nodes, except addresses and seeds. */
  readonly config?: Partial<Omit<ClusterNodeConfig, 'nodeId' | 'listen' | 'advertise' | 'seeds'>>;
  /** Clock, timers and random numbers of all nodes (default: those of the system). */
  readonly runtime?: Runtime;
  /** The network between the nodes (default: in memory, without faults; faults can be added). */
  readonly network?: MemoryNetwork;
  /** Creates the disk of a node (default: in memory). */
  readonly disk?: (name: string) => LocalDisk;
  readonly onEvent?: (node: string, event: ClusterEvent) => void;
}

/** Checks all options but the machines and their effects. @throws {FlotillaError} InvalidArgument */
export function checkLocalClusterOptions<M extends AnyMachine>(options: LocalClusterOptions<M>): void {
  checkOptionNames(options, [
    'machine',
    'machines',
    'release',
    'onTimerFailed',
    'openTelemetry',
    'effects',
    'nodes',
    'config',
    'runtime',
    'network',
    'disk',
    'onEvent',
  ]);
  checkOptions(options, {
    disk: FUNCTION,
    onEvent: FUNCTION,
    onTimerFailed: FUNCTION,
    openTelemetry: OPEN_TELEMETRY,
  });
  if (options.runtime === undefined && isClockStopped()) {
    throw invalidArgument('runtime', 'these fake timers stop the clock: use real ones, or give a virtual runtime');
  }
  const size = options.nodes ?? DEFAULT_NODES;
  if (!Number.isSafeInteger(size) || size < 1)
    throw invalidArgument('nodes', `nodes must be a positive integer, got ${size}`);
}
