import type { FlotillaError } from '@flotilla/errors';
import { countServers, type SeedFinding, type SeedFindings } from './seed-survey.js';

/** The next action of a node without a cluster, after a survey of the seeds. */
export type FoundingDecision =
  | { readonly kind: 'found' }
  /**
   * A seed belongs to a cluster, or this node is not a seed and never founds one. `isNext`: no smaller seed is about to
   * join too. Seeds that start together join one after the other, so that their ids follow the order of their
   * addresses.
   */
  | { readonly kind: 'join'; readonly isNext: boolean }
  /** Retry later. `reason` tells the operator what is missing. */
  | { readonly kind: 'wait'; readonly reason: string; readonly isSmallest: boolean }
  /** A seed refused the connection, and may belong to a cluster. */
  | { readonly kind: 'refused'; readonly by: string; readonly error: FlotillaError };

/**
 * Decides whether this node founds a cluster. Only the smallest seed does, once a majority of the seeds, itself
 * included, reports no cluster. The majority is needed because the founder's disk may be lost or not mounted.
 *
 * If the smallest seed is silent, no other takes its place: it may have founded the cluster earlier, and be
 * partitioned. Only an operator can know that it is gone, and then sets `forced`.
 *
 * @param findings In ascending order of the addresses, the same on all seeds
 * @param founders This many servers must report no cluster as well, since a name may not show all of them yet
 */
export function decideFounding(findings: SeedFindings, forced: boolean, founders?: number): FoundingDecision {
  const found = [...findings];
  const [first] = found;
  const isSmallest = first?.[1].kind === 'self';
  const wait = (reason: string): FoundingDecision => ({ kind: 'wait', reason, isSmallest });
  const at = (kind: SeedFinding['kind']): string[] => found.flatMap(([seed, each]) => (each.kind === kind ? seed : []));
  if (first === undefined || at('self').length === 0) {
    if (founders === undefined || at('member').length + at('refusing').length > 0)
      return { kind: 'join', isNext: true };
    return wait(`the seeds lead neither to a cluster nor to this server yet: ${[...findings.keys()].join(', ')}`);
  }
  if (at('member').length > 0) return { kind: 'join', isNext: !hasSmallerFreeSeed(found) };
  for (const [by, finding] of found)
    if (finding.kind === 'refusing') return { kind: 'refused', by, error: finding.error };
  const [founding] = at('founding');
  if (founding !== undefined) return wait(`${founding} is founding the cluster`);
  if (forced) return { kind: 'found' };
  const { running: free, all: seeds } = countServers(findings);
  if (founders !== undefined && free < founders)
    return wait(`${founders} founders must be running before the cluster is founded, and the seeds lead to ${free}`);
  if (!isSmallest) return wait(waitForSmallest(...first));
  const silent = at('silent');
  const needed = Math.floor(seeds / 2) + 1;
  if (free >= needed) return { kind: 'found' };
  return wait(
    `${needed} of ${seeds} seeds must say that they belong to no cluster before one is founded, and ${free} did. ` +
      `No answer from ${silent.join(', ')}`,
  );
}

function hasSmallerFreeSeed(found: readonly (readonly [string, SeedFinding])[]): boolean {
  const kinds = found.map(([, { kind }]) => kind);
  return kinds.slice(0, kinds.indexOf('self')).includes('free');
}

function waitForSmallest(seed: string, { kind }: SeedFinding): string {
  if (kind === 'free') return `${seed} is to found the cluster, as the smallest seed`;
  return (
    `no answer from ${seed}, which is to found the cluster as the smallest seed. ` +
    'If it never comes back, and there is no cluster yet, start one of the other seeds with forceBootstrap'
  );
}
