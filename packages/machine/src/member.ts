import type { FlotillaClient } from '@flotilla/client';
import type { ClusterNode } from '@flotilla/cluster';
import type { AnyMachine } from './define-machine.js';
import { type InstanceOptions, type Instances, instancesOf } from './instances.js';
import { type MemberChanges, memberChangesOf } from './member-changes.js';

/** A member of a cluster that runs a machine. It takes calls for all instances, wherever their replicas are. */
export interface Member<M extends AnyMachine> extends Instances<M>, MemberChanges, AsyncDisposable {
  /** The node itself: status, metrics, members and groups. */
  readonly node: ClusterNode;
  /** Resolves once this member serves; rejects with what made it fail. Calls wait for that by themselves. */
  ready(signal?: AbortSignal): Promise<void>;
  /** Hands over leadership, then closes everything. Idempotent. */
  stop(): Promise<void>;
}

/** A running node with `groupsOfMachine`, and how to reach and stop it. */
export interface MemberParts<M extends AnyMachine> {
  readonly machine: M;
  readonly node: ClusterNode;
  /** The node's client of its own cluster. */
  readonly client: (options: InstanceOptions) => FlotillaClient | Promise<FlotillaClient>;
  readonly stop: () => Promise<void>;
}

/** Makes a node a member that takes calls. It is a client of its own cluster, which finds leaders and retries. */
export function memberOf<M extends AnyMachine>({ machine, node, client, stop: close }: MemberParts<M>): Member<M> {
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopping ??= close());
  return {
    ...instancesOf(machine, client, () => node.nodeId),
    ...memberChangesOf(node),
    node,
    ready: (signal) => node.whenReady(signal),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
