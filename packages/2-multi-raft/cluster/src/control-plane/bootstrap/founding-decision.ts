import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import { parseAddress } from '@flotilla/routing/internal';
import type { CheckedClusterConfig } from '../config/cluster-config.js';
import { countServers, isOtherLoopbackName, type SeedFinding, type SeedFindings } from './seed-survey.js';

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

/** The settings that decide about a founding. */
export type FoundingSettings = Pick<CheckedClusterConfig, 'seeds' | 'founders' | 'forceBootstrap'>;

/**
 * Decides whether this node founds a cluster. Only the smallest seed does, once every seed reports that it has no
 * cluster. Silence proves nothing: the servers that answer may have lost their disks, and a silent one has the cluster.
 *
 * If the smallest seed is silent, no other takes its place. Only an operator can know that a seed is gone, and then
 * sets `forceBootstrap`.
 *
 * @param findings In ascending order of the addresses, the same on all seeds
 */
export function decideFounding(findings: SeedFindings, settings: FoundingSettings): FoundingDecision {
  const { seeds, founders, forceBootstrap } = settings;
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
  if (forceBootstrap) return { kind: 'found' };
  const silent = at('silent');
  if (silent.length > 0) return wait(waitForSilent(silent));
  const { running } = countServers(findings);
  if (founders === undefined && mayHideServers(seeds, running)) return wait(COUNT_IS_MISSING);
  if (founders !== undefined && running < founders)
    return wait(`${founders} founders must be running before the cluster is founded, and the seeds lead to ${running}`);
  return isSmallest ? { kind: 'found' } : wait(`${first[0]} is to found the cluster, as the smallest seed`);
}

const COUNT_IS_MISSING =
  'a seed may be one name for several servers, and may not show all of them yet. ' +
  'For a new cluster, set founders to the number of its servers, or start one of them once with forceBootstrap';

/** Only a list with an address for each server says how many there are. A name shows them one by one. */
function mayHideServers(seeds: readonly string[], running: number): boolean {
  const places = new Set(seeds.map(parseAddress).map(({ host, port }) => `${host} ${port}`));
  return running === 1 || running > places.size;
}

function waitForSilent(silent: readonly string[]): string {
  return (
    `no answer from ${silent.join(', ')}. A cluster is founded only when all seeds say that they have none, so start ` +
    'them all. If one never comes, and there has never been a cluster, start one server once with forceBootstrap'
  );
}

/**
 * Refuses a start with an empty folder if no seed can ever lead to another server. This may be the first member of a
 * cluster that has grown, without its disk.
 *
 * @throws InvalidConfig
 */
export function checkLoneSeed(config: CheckedClusterConfig): void {
  const { seeds, listen, advertise = [], founders, forceBootstrap, existingCluster, voter } = config;
  if (seeds.length === 0 || founders !== undefined || forceBootstrap || existingCluster || !voter) return;
  const own = [...listen, ...advertise];
  if (!seeds.every((seed) => own.includes(seed) || isOtherLoopbackName(seed, own))) return;
  throw invalidConfig(
    'seeds',
    'name only this server, and its folder is empty, so nobody can say whether a cluster exists. ' +
      'If this server had a cluster, mount its disk, or give the other members as seeds. ' +
      'For a new cluster, set founders to 1 (--founders 1), or start once with forceBootstrap',
  );
}

function hasSmallerFreeSeed(found: readonly (readonly [string, SeedFinding])[]): boolean {
  const kinds = found.map(([, { kind }]) => kind);
  return kinds.slice(0, kinds.indexOf('self')).includes('free');
}
