import { type ErrorCode, type FlotillaError, toFlotillaError } from '@flotilla/errors';
import type { Hello } from '@flotilla/wire';

/** What one look at the address of a seed found there. */
export type SeedFinding =
  /** This node itself, however the seed is spelled. */
  | { readonly kind: 'self' }
  /** A node that belongs to no cluster. */
  | { readonly kind: 'free'; readonly incarnation: string | undefined }
  /** A node that is about to found a cluster. */
  | { readonly kind: 'founding' }
  /** A member of a cluster. */
  | { readonly kind: 'member' }
  /** No answer. The seed may still be a member. */
  | { readonly kind: 'silent' }
  /** A node that does not talk to this one: it may be a member, and does not say so. */
  | { readonly kind: 'refusing'; readonly error: FlotillaError };

/** What was found at each seed, in the order of the seeds. */
export type SeedFindings = ReadonlyMap<string, SeedFinding>;

const REFUSALS: ReadonlySet<ErrorCode> = new Set(['Unauthorized', 'IncompatibleVersion', 'WrongCluster']);

/**
 * Asks all seeds at once what they are.
 *
 * @param own Incarnation of this node: a seed that reports it is this node itself
 * @param hello Dials an address and resolves with the hello of the node there
 */
export async function surveySeeds(
  seeds: readonly string[],
  own: string,
  hello: (address: string) => Promise<Hello>,
): Promise<SeedFindings> {
  const findings = seeds.map(async (seed): Promise<readonly [string, SeedFinding]> => {
    try {
      return [seed, findingOf(await hello(seed), own)];
    } catch (cause) {
      const error = toFlotillaError(cause);
      return [seed, REFUSALS.has(error.code) ? { kind: 'refusing', error } : { kind: 'silent' }];
    }
  });
  return new Map(await Promise.all(findings));
}

function findingOf({ clusterId, nodeId, incarnation }: Hello, own: string): SeedFinding {
  if (incarnation === own) return { kind: 'self' };
  if (clusterId === undefined) return { kind: 'free', incarnation };
  // A member has an id. A founder shows the id of its cluster before it has one of its own.
  return { kind: nodeId === 0 ? 'founding' : 'member' };
}
