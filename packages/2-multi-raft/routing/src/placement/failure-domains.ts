/** One kind of failure domain, such as zones or racks. */
export interface DomainLevel {
  readonly name: string;
  /** The domain of each node, such as `zone=a,rack=1`. A node that is missing here is a domain of its own. */
  readonly domains: ReadonlyMap<number, string>;
}

/** A failure domain whose loss would stop groups. */
export interface DomainRisk {
  /** Its labels, widest first, such as `zone=a,rack=1`. */
  readonly domain: string;
  /** Its nodes, ascending. */
  readonly nodes: readonly number[];
  /** The groups that have no quorum without it. */
  readonly groups: readonly number[];
}

interface GroupVoters {
  readonly group: number;
  readonly voters: readonly number[];
  /** The nodes that are up (default: all). */
  readonly liveVoters?: readonly number[];
}

/**
 * The well-known levels. Each lies within those of a lower rank. Zones and data centres nest either way in practice.
 */
const RANKS: ReadonlyMap<string, number> = new Map([
  ['cloud', 0],
  ['country', 1],
  ['region', 2],
  ['zone', 3],
  ['datacenter', 3],
  ['rack', 5],
  ['host', 6],
]);
/** The rank of any other name. Nothing lies within it, since it may not be a failure domain at all. */
const CUSTOM_RANK = 4;
/** With fewer domains, one of them always holds a majority. */
const DOMAINS_MIN = 3;

const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['provider', 'cloud'],
  ['az', 'zone'],
  ['availabilityzone', 'zone'],
  ['dc', 'datacenter'],
  ['datacentre', 'datacenter'],
  ['site', 'datacenter'],
  ['hostname', 'host'],
  ['machine', 'host'],
  ['node', 'host'],
]);

/** Label names that describe a server, not its location. */
const NOT_A_PLACE =
  /^(app|arch|class|cpu|disk|env|environment|gpu|memory|name|os|owner|release|role|size|ssd|storage|team|tier|.*type|version)$/;

/** The values of a node's labels, by level. */
type LabelValues = Map<string, string>;

/**
 * The failure domains that the labels of the nodes describe, widest first. The order of a node's labels does not
 * matter, nor does a prefix such as `topology.kubernetes.io/`. Rack 1 of zone a is not rack 1 of zone b.
 */
export function failureDomains(labels: ReadonlyMap<number, readonly string[]>): DomainLevel[] {
  const places = new Map([...labels].map(([node, own]) => [node, placeOf(own)]));
  const names = levelNames([...places.values()]);
  const completed = [...places].map(([node, place]) => ({ node, place: withWiderLevels(place, places) }));
  return names.map((name) => {
    const path = [...names.filter((wider) => RANKS.has(wider) && rankOf(wider) < rankOf(name)), name];
    const domainOf = (place: LabelValues): string =>
      path.flatMap((level) => (place.has(level) ? `${level}=${place.get(level)}` : [])).join(',');
    const labelled = completed.filter(({ place }) => place.has(name));
    return { name, domains: new Map(labelled.map(({ node, place }) => [node, domainOf(place)])) };
  });
}

/**
 * The failure domains whose loss would stop a group, widest first. A domain that holds all nodes is left out if a
 * narrower level separates them: a cluster in three zones of one region is meant to survive a zone.
 */
export function domainRisks(
  labels: ReadonlyMap<number, readonly string[]>,
  groups: readonly GroupVoters[],
): DomainRisk[] {
  const all = failureDomains(labels).flatMap(({ domains }) =>
    [...new Set(domains.values())].toSorted().map((domain) => ({
      domain,
      nodes: [...domains.keys()].filter((node) => domains.get(node) === domain).toSorted((a, b) => a - b),
    })),
  );
  const partial = all.filter(({ nodes }) => nodes.length < labels.size);
  const seen = new Set<string>();
  return (partial.length > 0 ? partial : all).flatMap(({ domain, nodes }) => {
    if (seen.has(nodes.join())) return [];
    seen.add(nodes.join());
    const stopped = groups.filter((group) => hasMajority(group, []) && !hasMajority(group, nodes));
    return stopped.length === 0 ? [] : { domain, nodes, groups: stopped.map(({ group }) => group) };
  });
}

function hasMajority({ voters, liveVoters = voters }: GroupVoters, lost: readonly number[]): boolean {
  return liveVoters.filter((voter) => !lost.includes(voter)).length * 2 > voters.length;
}

function placeOf(labels: readonly string[]): LabelValues {
  const place: LabelValues = new Map();
  for (const label of labels.toSorted()) {
    const at = label.indexOf('=');
    const key = label.slice(label.lastIndexOf('/', at) + 1, at).toLowerCase();
    const plain = key.replaceAll(/[-_.]/g, '');
    const name = SYNONYMS.get(plain) ?? (RANKS.has(plain) ? plain : key);
    if (at > 0 && !NOT_A_PLACE.test(plain) && !place.has(name)) place.set(name, label.slice(at + 1));
  }
  return place;
}

/** Widest first. A custom name with two values cannot protect a quorum, so it counts only if no other name can. */
function levelNames(places: readonly LabelValues[]): string[] {
  const names = [...new Set(places.flatMap((place) => [...place.keys()]))].toSorted();
  const counts = new Map(names.map((name) => [name, new Set(places.map((place) => place.get(name) ?? place)).size]));
  const countOf = (name: string): number => counts.get(name) ?? 0;
  const needed = names.some((name) => countOf(name) >= DOMAINS_MIN) ? DOMAINS_MIN : 2;
  return names
    .filter((name) => RANKS.has(name) || countOf(name) >= needed)
    .toSorted((a, b) => rankOf(a) - rankOf(b) || countOf(a) - countOf(b));
}

/** A node that names only its zone is in the region of the other nodes of that zone, if they agree on one. */
function withWiderLevels(place: LabelValues, places: ReadonlyMap<number, LabelValues>): LabelValues {
  const known = [...place].filter(([name]) => RANKS.has(name));
  const completed = new Map(place);
  for (const [name, rank] of RANKS) {
    const widest = known.filter(([other]) => rankOf(other) > rank).toSorted(([a], [b]) => rankOf(a) - rankOf(b))[0];
    if (place.has(name) || widest === undefined) continue;
    const shared = [widest, ...known.filter(([other]) => rankOf(other) <= rank)];
    const neighbours = [...places.values()].filter((other) => shared.every(([key, value]) => other.get(key) === value));
    const [only, ...more] = new Set(neighbours.flatMap((other) => other.get(name) ?? []));
    if (only !== undefined && more.length === 0) completed.set(name, only);
  }
  return completed;
}

function rankOf(name: string): number {
  return RANKS.get(name) ?? CUSTOM_RANK;
}
