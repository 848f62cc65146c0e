// A query at another node may run for as long as its caller waits, unless that node or its replica is held up.
import { notReady, timedOut } from '@flotilla/errors/internal';
import { onAbort, type Runtime, withDeadline } from '@flotilla/runtime';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { RequestKind } from '../../host/peers/peer-requests.js';
import { type Peers, REQUEST_TIMEOUT_MS } from '../control/peers.js';

/** Sends a query, and gives up only when the signal aborts or the node has fallen silent. */
export async function queryPeer<Q extends { readonly group: number }, A>(
  { runtime, peers }: { readonly runtime: Runtime; readonly peers: Peers },
  node: number,
  kind: RequestKind<Q, A>,
  request: Q,
  signal: AbortSignal,
): Promise<A> {
  signal.throwIfAborted();
  const end = new AbortController();
  const unwatch = onAbort(signal, () => end.abort(signal.reason));
  let timer = runtime.setTimer(REQUEST_TIMEOUT_MS, function look() {
    if (peers.isAlive(node)) timer = runtime.setTimer(REQUEST_TIMEOUT_MS, look);
    else end.abort(notReady(`node ${node} does not answer`));
  });
  try {
    return await peers.call(node, kind, request, { group: request.group, signal: end.signal, timeoutMs: Infinity });
  } finally {
    timer.cancel();
    unwatch();
  }
}

/** Waits until a replica may answer a query of another node. After a timeout, that node asks the present leader. */
export function readForPeer(
  runtime: Runtime,
  groups: HostedGroups,
  group: number,
  signal: AbortSignal,
): Promise<unknown> {
  const expired = (): Error => timedOut(`a read of group ${group}`, REQUEST_TIMEOUT_MS);
  return withDeadline(runtime, { ms: REQUEST_TIMEOUT_MS, signal, expired }, () => groups.readIndex(group));
}
