import type { ClusterNode, ClusterNodeOptions, StateMachine } from '@flotilla/cluster';
import { type Gateway, startGateway } from '@flotilla/gateway';
import type { KvGroups } from '@flotilla/kv';
import { KvEndpoint, type KvNodeOptions, startKvNode } from '@flotilla/kv/endpoint';
import { groupsWithSessions } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';
import type { Files } from '@flotilla/storage';
import type { SimulatedDisk } from './simulated-disk.js';

/** What runs on the nodes of a simulated cluster. */
export interface Application {
  /** Its state machines keep their state on the simulated disk, through the `files` of their process. */
  readonly isOnDisk?: boolean;
  /** Its nodes measure the free space of their disks, and place replicas by it. @internal */
  readonly measuresDisks?: boolean;
  /** Creates the instance for one process, before its node starts. */
  open(life: ApplicationLife): ApplicationInstance;
}

/** The process that an instance is created for. */
export interface ApplicationLife {
  /** Name of the computer. */
  readonly node: string;
  readonly runtime: Runtime;
  /** The disk of the computer. The folder that a machine gets in `open` is a path in it. */
  readonly files?: Files;
  /** The same disk, for the files of tenants. @internal */
  readonly disk?: SimulatedDisk;
  /** The node forwards for clients that cannot reach a leader (default false). */
  readonly relays?: boolean;
}

/** An application in one process of one node. */
export interface ApplicationInstance {
  /** A fresh state machine for a group that the node opens. */
  stateMachine(group: number): StateMachine;
  /** Starts the node (default: `ClusterNode.start`). */
  startNode?(options: ClusterNodeOptions): Promise<ClusterNode>;
  /** The node listens. */
  started?(node: ClusterNode): void;
  /** Limits the data of the node to this many bytes. Undefined lifts the limit. */
  setQuota?(bytes: number | undefined): void;
  /** Called before a graceful stop, but not when the process dies. */
  stop?(): Promise<void>;
  /** Called when the process has ended, in whatever way. It frees what is not simulated. @internal */
  end?(): void;
}

/** The key-value store with exactly-once sessions and its endpoint for clients, as a server runs it. */
export const kvApplication: Application = /* @__PURE__ */ kvApplicationWith(groupsWithSessions);

/** The same with other stores, such as those that run a typed machine. */
export function kvApplicationWith(
  createGroups: (client: Gateway['client']) => KvGroups,
  ofEndpoint: Pick<KvNodeOptions, 'history'> = {},
): Application {
  return {
    open({ runtime, relays = false }) {
      let start: (() => Gateway) | undefined;
      const groups = createGroups((call) => (gateway ??= (start as () => Gateway)()).client(call));
      let endpoint: KvEndpoint | undefined;
      let gateway: Gateway | undefined;
      return {
        stateMachine: groups.stateMachine,
        startNode: async (options) => {
          const started = await startKvNode({ ...options, ...ofEndpoint, groups });
          endpoint = started.endpoint;
          start = () => startGateway({ ...started, runtime, transports: options.transports });
          if (relays) gateway = start();
          return started.node;
        },
        // An application that wraps this one may start the node itself.
        started: (node) => {
          endpoint ??= new KvEndpoint({ node, groups, runtime });
        },
        setQuota: (limit) => groups.quota.limit(limit === undefined ? [] : [{ quota: 'data', limit }]),
        stop: async () => {
          if (gateway !== undefined) await gateway.stop();
          return endpoint?.stop();
        },
      };
    },
  };
}
