import { METADATA_GROUP, votersAtRest, votersMax } from '@flotilla/routing/internal';
import { rackOf, zoneOf } from '../world/computer-layout.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** With fewer failure domains, one of them holds a majority of every group. */
const DOMAINS_MIN = 3;

/**
 * Explains why the placement is wrong, or returns undefined. Every node must be an active member, and every group must
 * have as many voters as the replication factor (five for group 0) and the number of nodes allow. A node that would
 * make that number even is a learner.
 *
 * Losing one zone or rack must not stop a group if that can be avoided; group 0 may have three
 * voters for that. A small computer holds no more than fits. The other computers of a rack vote in equally many data
 * groups, within one.
 */
export function whyMisplaced(cluster: SimulatedCluster, replicationFactor: number): string | undefined {
  const computers = new Map<number, string>();
  for (const { name, running } of cluster.nodes.values()) {
    const state = running?.topology().nodes.get(running.nodeId)?.state;
    if (running === undefined || state !== 'active') return `${name} is ${state ?? 'not a member'}`;
    computers.set(running.nodeId, name);
  }
  const replicas = new Map([...computers.values()].map((name) => [name, 0]));
  for (const group of cluster.groups) {
    const leader = cluster.leader(group)?.running;
    if (leader === undefined) return `group ${group} has no leader`;
    const { members, learners } = leader.groupStatus(group);
    const wanted = votersAtRest(group, computers.size, replicationFactor);
    const waiting = Math.min(votersMax(group, replicationFactor), computers.size) - wanted;
    const unknownVoter = members.find((id) => !computers.has(id));
    if (unknownVoter !== undefined) return `group ${group} has the voter ${unknownVoter}, which is not a node`;
    const mayHaveThree = group === METADATA_GROUP && cluster.layout.zones !== undefined && replicationFactor <= 3;
    // A group that shrank from three voters to two keeps both.
    const isRight = [wanted, computers.size === 2 ? 2 : wanted, mayHaveThree ? 3 : wanted].includes(members.length);
    if (!isRight) return `group ${group} has ${members.length} voters of ${wanted}`;
    if (learners.length > waiting) return `group ${group} has the learners ${learners.join(' ')}`;
    const voters = members.map((id) => computers.get(id) ?? '');
    const fewest = mayHaveThree ? Math.min(3, voters.length) : voters.length;
    const exposed = exposure(cluster, [...computers.values()], voters, fewest);
    if (exposed !== undefined) return `group ${group} would stop with ${exposed}`;
    if (group !== METADATA_GROUP) for (const name of voters) replicas.set(name, (replicas.get(name) ?? 0) + 1);
  }
  return computers.size >= replicationFactor ? whyUneven(cluster, replicas) : undefined;
}

/** The widest domain that holds half of the voters, although `fewest` voters could be placed without such a domain. */
function exposure(
  { layout }: SimulatedCluster,
  computers: readonly string[],
  voters: readonly string[],
  fewest: number,
): string | undefined {
  if (layout.zones === undefined || fewest < DOMAINS_MIN) return undefined;
  const roomy = computers.filter((name) => name !== layout.small?.machine);
  for (const domainOf of [zoneOf, rackOf]) {
    const countIn = (domain: string, names: readonly string[]): number =>
      names.filter((name) => domainOf(layout, name) === domain).length;
    const domains = [...new Set(computers.map((name) => domainOf(layout, name)))];
    const tolerated = Math.floor((fewest - 1) / 2);
    const safePlaces = domains.reduce((sum, domain) => sum + Math.min(tolerated, countIn(domain, roomy)), 0);
    const crowded = domains.find((domain) => countIn(domain, voters) * 2 >= voters.length);
    if (crowded !== undefined && safePlaces >= fewest) return crowded;
  }
  return undefined;
}

function whyUneven({ layout }: SimulatedCluster, replicas: ReadonlyMap<string, number>): string | undefined {
  const { small } = layout;
  const held = replicas.get(small?.machine ?? '') ?? 0;
  if (small !== undefined && held > small.replicas) return `${small.machine} votes in ${held} data groups`;
  const others = [...replicas].filter(([name]) => name !== small?.machine);
  const isUneven = others.some(([name, count]) =>
    others.some(([other, fewer]) => count - fewer > 1 && rackOf(layout, name) === rackOf(layout, other)),
  );
  if (!isUneven) return undefined;
  return `nodes vote in unequally many data groups: ${others.map(([name, count]) => `${name} in ${count}`).join(', ')}`;
}
