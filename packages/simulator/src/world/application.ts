import type { ClusterNode, ClusterNodeOptions, StateMachine } from '@flotilla/cluster';
import type { Runtime } from '@flotilla/runtime';

/** What runs on the nodes of a simulated cluster. */
export interface Application {
  /** Creates the instance for one life of a process, before its node starts. */
  open(life: ApplicationLife): ApplicationInstance;
}

/** The life of a process that an instance is made for. */
export interface ApplicationLife {
  /** Name of the machine. */
  readonly node: string;
  readonly runtime: Runtime;
}

/** An application in one life of one node's process. */
export interface ApplicationInstance {
  /** A fresh state machine for a group that the node opens. */
  stateMachine(group: number): StateMachine;
  /** Starts the node (default: `ClusterNode.start`). */
  startNode?(options: ClusterNodeOptions): Promise<ClusterNode>;
  /** The node listens. */
  started?(node: ClusterNode): void;
  /** Called before a graceful stop, but not when the process dies. */
  stop?(): Promise<void>;
}
