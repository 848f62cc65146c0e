// What other packages of Flotilla need of a ClusterNode beyond its public methods.
import { invalidArgument } from '@flotilla/errors/internal';
import { Retries } from '../../host/session/retries.js';
import { nodeStops } from '../../host/errors.js';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { Peers } from '../control/peers.js';
import { raiseLevelWithout } from '../members/level-raising.js';
import type { AccessChange, AccessState } from '../metadata/access-state.js';
import type { NodeLifecycle } from './node-lifecycle.js';

/** By ClusterNode. */
export const LIFECYCLES: WeakMap<object, NodeLifecycle> = new WeakMap();

/** The other members of a node's cluster; undefined until it belongs to one. */
export function peersOf(node: object): Peers | undefined {
  return LIFECYCLES.get(node)?.member?.peers;
}

/** Token keys and revocations, as a node knows them; undefined until it belongs to a cluster. */
export function accessOf(node: object): AccessState | undefined {
  const state = LIFECYCLES.get(node)?.view.state;
  return state?.clusterId === undefined ? undefined : state.access;
}

/** See `serveAccessChanges`. */
export async function changeAccess(node: object, change: AccessChange, wait: WaitOptions): Promise<void> {
  const lifecycle = LIFECYCLES.get(node);
  if (lifecycle === undefined) throw invalidArgument('op', 'this node does not support tokens and revocations');
  await lifecycle.requireMember().admin.changeAccess(change, wait);
}

/** Stops a node's replica of a group, as if its state machine had thrown. */
export function stopReplica(node: object, group: number, cause: Error): void {
  LIFECYCLES.get(node)?.member?.data.groups.set.get(group)?.fail(cause);
}

/** Repeats calls on behalf of a node. */
export function retriesOf(node: object): Retries {
  return retriesIn(LIFECYCLES.get(node) as NodeLifecycle);
}

/** The calls of a node end when it fails or stops. */
export function retriesIn(lifecycle: NodeLifecycle): Retries {
  return new Retries(lifecycle.runtime, () => (lifecycle.state.phase === 'stopping' ? nodeStops() : lifecycle.failure));
}

/**
 * Raises the cluster level without the usual wait, if this node leads group 0 and all members understand it. This is
 * for a program that cannot work below that level. Call it periodically: a failed attempt is not reported.
 */
export function raiseLevelNow(node: object, level: number): void {
  const member = LIFECYCLES.get(node)?.member;
  if (member?.control.metadata.acting !== true) return;
  // The next call tries again.
  raiseLevelWithout({ metadata: member.control.metadata, peers: member.peers }, 0, level).catch(() => undefined);
}
