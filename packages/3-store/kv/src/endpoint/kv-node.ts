import { ClusterNode, type ClusterNodeOptions } from '@flotilla/cluster';
import { SessionLayer } from '@flotilla/cluster/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { CallHandler } from '../state-machine/call-handler.js';
import { KvGroups } from '../state-machine/kv-groups.js';
import { KvEndpoint, type KvEndpointOptions } from './kv-endpoint.js';

/** Options for `startKvNode`: those of the node and those of its endpoint. */
export interface KvNodeOptions
  extends Omit<ClusterNodeOptions, 'stateMachine'>, Omit<KvEndpointOptions, 'node' | 'groups' | 'runtime'> {
  /** The stores, for a host that watches them from the start (default: `groupsWithSessions()`). */
  readonly groups?: KvGroups;
  /** Default: `groups.stateMachine`. Another function must wrap that one, for example to observe the machines. */
  readonly stateMachine?: ClusterNodeOptions['stateMachine'];
}

/** A node of a key-value cluster that serves clients. */
export interface KvNode extends AsyncDisposable {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
  readonly endpoint: KvEndpoint;
  /** Stops the endpoint, then the node, which closes storage and transports. */
  stop(): Promise<void>;
}

/** Starts a node with a key-value store in each of its groups. Resolves and rejects as `ClusterNode.start` does. */
export async function startKvNode(options: KvNodeOptions): Promise<KvNode> {
  const { groups = groupsWithSessions(), runtime = systemRuntime, stateMachine = groups.stateMachine } = options;
  const node = await ClusterNode.start({ ...options, runtime, stateMachine });
  const endpoint = new KvEndpoint({ ...options, node, groups, runtime });
  const stop = async (): Promise<void> => {
    await endpoint.stop();
    await node.stop();
  };
  return { node, groups, endpoint, stop, [Symbol.asyncDispose]: stop };
}

/** Like `groupsWithSessions`, for a node that runs a typed state machine. */
export function groupsWithCalls(handlerOf: (groups: KvGroups) => CallHandler): KvGroups {
  return new KvGroups((machine) => new SessionLayer(machine), handlerOf);
}

/** Stores whose writes are applied exactly once, also when a client sends one again. */
export function groupsWithSessions(): KvGroups {
  return new KvGroups((machine) => new SessionLayer(machine));
}
