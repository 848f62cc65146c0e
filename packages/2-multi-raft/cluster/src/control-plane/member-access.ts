// What other packages of Flotilla need of a ClusterNode beyond its public methods.
import type { FlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { waitUntil } from '../host/async/waits.js';
import { abortedByCaller, nodeStops } from '../host/errors.js';
import type { Retries } from '../host/session/retries.js';
import type { WaitOptions } from '../host/group-set/hosted-groups.js';
import type { ManualMoves } from './admin/manual-moves.js';
import type { ClusterNode } from './cluster-node.js';
import type { Peers } from './control/peers.js';
import type { ClusterEvent } from './events/cluster-event.js';
import type { AccessChange, AccessState } from './metadata/access-state.js';
import { replicaHolders } from './metadata/databases-mark.js';
import { AllGroups, type RunCall } from './node/all-groups.js';
import { retriesIn } from './node/key-calls.js';

/** The other members of a node's cluster; undefined until it belongs to one. */
export function peersOf(node: ClusterNode): Peers | undefined {
  return node.internals().member?.peers;
}

/** Like `whenReady`, but also waits until the node votes in the groups that need it, if it can. */
export async function whenVoting(node: ClusterNode, signal?: AbortSignal): Promise<void> {
  const lifecycle = node.internals();
  await lifecycle.whenReady(signal);
  const { runtime, config, folder } = lifecycle;
  // On a full disk, a copy cannot catch up.
  while (folder.isCatchingUp && !lifecycle.requireMember().data.isSilent && signal?.aborted !== true)
    await delay(runtime, config.tickMs);
  const { thirdVoter } = lifecycle.requireMember().control;
  await waitUntil({
    watch: (listener) => {
      const ends = [lifecycle.watch(listener), thirdVoter.watch(listener)];
      return () => ends.forEach((unwatch) => unwatch());
    },
    check: () => {
      if (lifecycle.failure !== undefined) throw lifecycle.failure;
      if (lifecycle.state.phase === 'stopping') throw nodeStops();
      return thirdVoter.isDone || undefined;
    },
    signal,
    aborted: () => abortedByCaller('waiting for the node to vote', signal),
  });
}

/** See `ManualMoves.isolate`. */
export function isolateKeyspace(node: ClusterNode, ...request: Parameters<ManualMoves['isolate']>): Promise<number> {
  return node
    .internals()
    .requireMember()
    .admin.moves.isolate(...request);
}

/** Token keys and revocations, as a node knows them; undefined until it belongs to a cluster. */
export function accessOf(node: ClusterNode): AccessState | undefined {
  const state = node.internals().view.state;
  return state?.clusterId === undefined ? undefined : state.access;
}

/** Calls `listener` after each change of `accessOf`, and perhaps more often, until the result is called. */
export function watchAccess(node: ClusterNode, listener: (access: AccessState) => void): () => void {
  return node.internals().view.watch(({ access }) => listener(access));
}

/** The SPIFFE ids on record for a member, as a node knows them; undefined if there are none. */
export function spiffeIdsOf(node: ClusterNode, member: number): readonly string[] | undefined {
  return node.internals().view.state.spiffeIds.get(member);
}

/** See `serveAccessChanges`. */
export async function changeAccess(node: ClusterNode, change: AccessChange, wait: WaitOptions): Promise<void> {
  await node.internals().requireWriter().admin.changeAccess(change, wait);
}

/** Stops a node's replica of a group, as if its state machine had thrown. */
export function stopReplica(node: ClusterNode, group: number, cause: Error): void {
  node.internals().member?.data.groups.set.get(group)?.fail(cause);
}

/** Makes a node fail, as after a fatal error of its own. */
export function failNode(node: ClusterNode, error: FlotillaError): void {
  void node.internals().stopAfter(error);
}

/** Gives an event to the listener of a node. */
export function reportEvent(node: ClusterNode, event: ClusterEvent): void {
  node.internals().report(event);
}

/** Records in group 0 that a backup was completed. */
export async function recordBackup(node: ClusterNode, wallClockMs: number, wait: WaitOptions): Promise<void> {
  await node.internals().requireMember().control.metadata.propose({ kind: 'backup', wallClockMs }, wait);
}

/** Whether group 0 has noted that the cluster has databases, as far as this node knows. */
export function hasDatabases(node: ClusterNode): boolean {
  return node.internals().view.state.hasDatabases;
}

/** The nodes that must keep files before that. */
export function replicaHoldersOf(node: ClusterNode): readonly number[] {
  return replicaHolders(node.internals().view.state);
}

/** Notes it. Rejects with NotReady unless all holders are among `nodes`. */
export async function recordDatabases(node: ClusterNode, nodes: readonly number[], wait: WaitOptions): Promise<void> {
  await node.internals().requireMember().control.metadata.propose({ kind: 'databases', nodes }, wait);
}

/** Repeats calls on behalf of a node. */
export function retriesOf(node: ClusterNode): Retries {
  return retriesIn(node.internals());
}

/** Lets a node ask all groups, and answer the other members' requests for pages. Call it once for each node. */
export function serveAllGroups(node: ClusterNode, run: RunCall): AllGroups {
  return new AllGroups(node.internals(), run);
}
