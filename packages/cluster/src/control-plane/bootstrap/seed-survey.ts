import type { ErrorCode, FlotillaError } from '@flotilla/errors';
import { timedOut, toFlotillaError } from '@flotilla/errors/internal';
import { parseAddress } from '@flotilla/routing/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { Hello } from '@flotilla/wire';
import type { PeerLinks } from '../../host/peers/peer-links.js';

/** The result of asking one seed. */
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
  /** A node that refused the connection. It may be a member. */
  | { readonly kind: 'refusing'; readonly error: FlotillaError };

/** The result for each seed, in the order of the seeds. */
export type SeedFindings = ReadonlyMap<string, SeedFinding>;

/** A seed that does not answer within this time counts as silent (ms). */
const SURVEY_TIMEOUT_MS = 1_000;
const REFUSALS: ReadonlySet<ErrorCode> = new Set(['Unauthorized', 'IncompatibleVersion', 'WrongCluster']);

/**
 * Asks all seeds, in parallel, whether they belong to a cluster.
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

/** The hello of the node at an address. @throws Unreachable, Timeout, Aborted, or the node's refusal */
export function helloAt(
  address: string,
  { runtime, links, signal }: { readonly runtime: Runtime; readonly links: PeerLinks; readonly signal: AbortSignal },
): Promise<Hello> {
  const expired = (): Error =>
    timedOut('survey of the seeds', SURVEY_TIMEOUT_MS, { message: `${address} does not say what it is` });
  return withDeadline(runtime, { ms: SURVEY_TIMEOUT_MS, signal, expired }, async (dialSignal) => {
    const link = await links.dialForJoin(address, dialSignal);
    link.close();
    return link.hello;
  });
}

function findingOf({ clusterId, nodeId, incarnation }: Hello, own: string): SeedFinding {
  if (incarnation === own) return { kind: 'self' };
  // A restored node has its own id, and hides that of its cluster until it serves.
  if (clusterId === undefined) return nodeId === 0 ? { kind: 'free', incarnation } : { kind: 'founding' };
  // A member has an id. A founder shows the id of its cluster before it has one of its own.
  return { kind: nodeId === 0 ? 'founding' : 'member' };
}

/** Names of the usual loopback address. Other addresses of 127.0.0.0/8 may belong to other servers. */
const LOOPBACK: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1']);

/**
 * Whether an unreachable seed refers to this node by the loopback address of the other IP version, as `ws://[::1]:7101`
 * does for `ws://127.0.0.1:7101`.
 *
 * @param own The listening addresses of this node
 */
export function isOtherLoopbackName(seed: string, own: readonly string[]): boolean {
  const { scheme, host, port } = parseAddress(seed);
  if (!LOOPBACK.has(host)) return false;
  return own.map(parseAddress).some((each) => each.scheme === scheme && each.port === port && LOOPBACK.has(each.host));
}
