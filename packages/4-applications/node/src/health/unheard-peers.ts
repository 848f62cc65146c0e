import type { NodeReport } from '@flotilla/client';
import { type Problem, problem } from './problem.js';

/** For this long after its start, a server may simply not have its links yet (ms). */
export const CONNECTING_MS = 10_000;

export function hasJustStarted({ uptimeMs }: NodeReport): boolean {
  return typeof uptimeMs === 'number' && uptimeMs < CONNECTING_MS;
}

/**
 * The peers of which a server that has just started knows nothing: it does not hear them, and no connection to them has
 * failed. They are neither up nor down.
 */
export function unheardPeers(report: NodeReport): readonly number[] {
  if (!hasJustStarted(report)) return [];
  return report.peers
    .filter(({ state, addresses }) => state !== 'decommissioned' && addresses.length > 0)
    .filter(({ alive, error }) => alive === false && error === null)
    .map(({ id }) => id);
}

/** One problem for each server that has such peers. A rolling restart must wait for it. */
export function connectingProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): Problem[] {
  return reports.flatMap((report) => {
    const names = unheardPeers(report).map(nameOf).join(', ');
    const message = `${nameOf(report.id)} has just started, and has not heard from ${names} yet`;
    return names === '' ? [] : [problem('connecting', message, { nodes: [report.id] })];
  });
}
