import { type ErrorCode, type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { parseAddress } from '@flotilla/routing/internal';
import type { Hello } from '@flotilla/wire';

/** The result of asking one seed. */
export type SeedFinding =
  /** This node itself, however the seed is spelled. */
  | { readonly kind: 'self' }
  /** A node that belongs to no cluster. */
  | { readonly kind: 'free'; readonly incarnation: string | undefined }
  /** A node that is about to found a cluster. */
  | { readonly kind: 'founding' }
  /** A member of a cluster. */
  | { readonly kind: 'member'; readonly incarnation?: string | undefined }
  /** No answer. The seed may still be a member. */
  | { readonly kind: 'silent' }
  /** A node that refused the connection. It may be a member. */
  | { readonly kind: 'refusing'; readonly error: FlotillaError };

/** The result for each seed, in the order of the seeds. */
export type SeedFindings = ReadonlyMap<string, SeedFinding>;

const REFUSALS: ReadonlySet<ErrorCode> = new Set(['Unauthorized', 'IncompatibleVersion', 'WrongCluster']);

/** Whether a dial has failed although a node has answered. */
export function isRefusal({ code }: FlotillaError): boolean {
  return REFUSALS.has(code);
}

/**
 * Asks a seed whether it belongs to a cluster.
 *
 * @param hello Dials the seed, and resolves with the hello of the node there
 * @param own Incarnation of this node: a seed that reports it is this node itself
 */
export async function askSeed(hello: () => Promise<Hello>, own: string): Promise<SeedFinding> {
  try {
    return findingOf(await hello(), own);
  } catch (cause) {
    const error = toFlotillaError(cause);
    return isRefusal(error) ? { kind: 'refusing', error } : { kind: 'silent' };
  }
}

function findingOf({ clusterId, nodeId, incarnation }: Hello, own: string): SeedFinding {
  if (incarnation === own) return { kind: 'self' };
  // A restored node has its own id, and hides that of its cluster until it serves.
  if (clusterId === undefined) return nodeId === 0 ? { kind: 'free', incarnation } : { kind: 'founding' };
  // A member has an id. A founder shows the id of its cluster before it has one of its own.
  return nodeId === 0 ? { kind: 'founding' } : { kind: 'member', incarnation };
}

/**
 * Counts the servers that the seeds stand for, and those that answer. Both include this node. A server that answers at
 * two addresses counts once.
 *
 * @param founders There are at least this many, since a name may not show all of them
 */
export function countServers(findings: SeedFindings, founders = 1): Record<'all' | 'running', number> {
  const found = [...findings.values()];
  const running = 1 + new Set(found.flatMap((each) => ('incarnation' in each ? [each.incarnation] : []))).size;
  return { running, all: Math.max(founders, running + found.filter(({ kind }) => kind === 'silent').length) };
}

/** Names of the usual loopback address. Other addresses of 127.0.0.0/8 may belong to other servers. */
const LOOPBACK: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1']);

/**
 * Whether an unreachable seed refers to this node by the loopback address of the other IP version, as `ws://[::1]:7101`
 * does for `ws://127.0.0.1:7101`.
 *
 * @param own The addresses of this node
 */
export function isOtherLoopbackName(seed: string, own: readonly string[]): boolean {
  const { scheme, host, port } = parseAddress(seed);
  if (!LOOPBACK.has(host)) return false;
  return own.map(parseAddress).some((each) => each.scheme === scheme && each.port === port && LOOPBACK.has(each.host));
}
