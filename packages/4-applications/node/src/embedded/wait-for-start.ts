import type { CallOptions } from '@flotilla/client';
import { checkWait, type Readiness } from '@flotilla/cluster/internal';
import { aborted, shutdown, SIGNAL, timedOut } from '@flotilla/errors/internal';
import { onAbort, withDeadline } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { StartedNode } from '../server/start-node.js';

/** Resolves once the server takes calls, and its release has passed its check. */
export async function whenServing({ open: { node, deploys } }: StartedNode, signal?: AbortSignal): Promise<void> {
  await node.whenReady(signal);
  if (deploys === undefined) return;
  await new Promise<void>((resolve, reject) => {
    const abort = (): void =>
      reject(aborted('ready was aborted by the caller', { outcome: 'definite', cause: signal?.reason }));
    if (signal?.aborted === true) return abort();
    const unwatch = signal && onAbort(signal, abort);
    void deploys.accepted.then(resolve, reject).finally(unwatch);
  });
}

/** Resolves once the release of a serving member is neither held nor withdrawn. */
export async function whenStable({ open: { deploys } }: StartedNode, signal?: AbortSignal): Promise<void> {
  await deploys?.started?.whenStable(signal).catch((cause: unknown) => {
    throw signal?.aborted === true
      ? aborted('ready was aborted by the caller', { outcome: 'definite', cause })
      : shutdown('this member has stopped before it was ready', { outcome: 'definite' });
  });
}

/** Makes a function that waits for a server's start take options, or a signal alone. It has no timeout by default. */
export function waitingForStart<T>(
  call: string,
  wait: (signal?: AbortSignal) => Promise<T>,
  readiness: () => Readiness,
): (given?: AbortSignal | CallOptions) => Promise<T> {
  return async (given) => {
    if (SIGNAL.holds(given)) return await wait(given as AbortSignal);
    const options = (given ?? {}) as CallOptions;
    checkWait(options, { call, names: ['signal', 'timeoutMs'] });
    const { signal, timeoutMs: ms } = options;
    if (ms === undefined) return await wait(signal);
    const expired = (): Error => {
      const reasons = readiness().checks.flatMap(({ name, ok, detail }) => (ok ? [] : `; ${name}: ${detail}`));
      const message = `the server was not ready within ${ms} ms${reasons.join('')}`;
      return timedOut(call, ms, { message, outcome: 'definite' });
    };
    return await withDeadline(systemRuntime, { ms, signal, expired }, wait).catch((error: unknown) => {
      if (signal?.aborted !== true) throw error;
      throw aborted(`${call} was aborted by the caller`, { outcome: 'definite', cause: signal.reason });
    });
  };
}
