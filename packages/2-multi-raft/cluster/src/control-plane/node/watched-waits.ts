// An engine may take as long as its caller waits. But a node or a replica that is held up must not keep a call from
// the next leader. These waits are cheaper than `withDeadline`, since they make no signal.
import { notReady, timedOut } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { RequestKind } from '../../host/peers/peer-requests.js';
import { type Peers, REQUEST_TIMEOUT_MS } from '../control/peers.js';

/** Sends a query, and gives up only when the signal aborts or the node has fallen silent. */
export function queryPeer<Q extends { readonly group: number }, A>(
  { runtime, peers }: { readonly runtime: Runtime; readonly peers: Peers },
  node: number,
  kind: RequestKind<Q, A>,
  request: Q,
  signal: AbortSignal,
): Promise<A> {
  const answer = peers.call(node, kind, request, { group: request.group, signal, timeoutMs: Infinity });
  return watched(runtime, answer, () => (peers.isAlive(node) ? undefined : notReady(`node ${node} does not answer`)));
}

/** Waits until this node's replica may answer a query. */
export function readReplica(runtime: Runtime, groups: HostedGroups, group: number): Promise<number> {
  return watched(runtime, groups.readIndex(group), () => timedOut(`a read of group ${group}`, REQUEST_TIMEOUT_MS));
}

/** @param look Is called at intervals, and returns an error to give up */
function watched<T>(runtime: Runtime, work: Promise<T>, look: () => Error | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    let timer = runtime.setTimer(REQUEST_TIMEOUT_MS, function lookNow() {
      const error = look();
      if (error === undefined) timer = runtime.setTimer(REQUEST_TIMEOUT_MS, lookNow);
      else reject(error);
    });
    void work.then(resolve, reject).then(() => timer.cancel());
  });
}
