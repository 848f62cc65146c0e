import type { MemberReport, NodeAnswer, NodeReport, PeerReport } from '@flotilla/client';
import { groupsOf } from '@flotilla/client/internal';
import { unreachable } from '@flotilla/errors/internal';

/** The reports of the nodes that answered. */
export function reportsOf(answers: readonly NodeAnswer[]): readonly NodeReport[] {
  return answers.flatMap((answer) => (answer.reachable ? [answer.report] : []));
}

/** The report of the node that knows the latest decisions of group 0. */
export function latestReport(reports: readonly NodeReport[]): NodeReport | undefined {
  return reports.toSorted((a, b) => b.metadataIndex - a.metadataIndex)[0];
}

/** Names of nodes by id, also of those that do not answer. Nodes without a name are left out. */
export function nodeNames(answers: readonly NodeAnswer[]): ReadonlyMap<number, string> {
  const named = [...peersOf(answers), ...reportsOf(answers)].filter(({ id, name }) => id !== 0 && name !== '');
  return new Map(named.map(({ id, name }) => [id, name]));
}

/**
 * The answers without those of nodes that were removed from the cluster, whose addresses may still be among the
 * endpoints.
 */
export function withoutRemoved(answers: readonly NodeAnswer[]): readonly NodeAnswer[] {
  // A node never comes back under the id that it was removed with.
  const removed = new Set(
    peersOf(answers)
      .filter(({ state }) => state === 'decommissioned')
      .map(({ id }) => id),
  );
  return answers.filter((answer) => !removed.has(idOf(answer)));
}

/**
 * Voters that lost their address to a server with another data folder. They are unreachable but still count for
 * quorums.
 */
export function votersWithoutAddress(
  answers: readonly NodeAnswer[],
): readonly Extract<NodeAnswer, { readonly reachable: false }>[] {
  const voters = new Set(groupsOf(answers).flatMap((group) => group.voters));
  const answered = new Set(answers.map(idOf));
  const lost = new Map(
    peersOf(answers)
      .filter(
        ({ id, addresses, alive }) => addresses.length === 0 && alive !== true && voters.has(id) && !answered.has(id),
      )
      .map((peer) => [peer.id, peer]),
  );
  return [...lost.values()].map(({ id }) => ({
    reachable: false,
    endpoint: '',
    id,
    error: unreachable(
      '',
      'another node has its address now. Start the server with the data folder of this node again; ' +
        `if that is lost, run "flotilla members replace ${id} NEW" with the id of the new node`,
    ),
  }));
}

/** The nodes that belong to the cluster, whether or not they answer. */
export function currentNodes(answers: readonly NodeAnswer[]): readonly NodeAnswer[] {
  return [...withoutRemoved(answers), ...votersWithoutAddress(answers)];
}

/** The id of the node behind an answer; 0 if it is unknown. */
export function idOf(answer: NodeAnswer): number {
  return answer.reachable ? answer.report.id : answer.id;
}

/** Adds whether a member answers or is heard by its peers, and drops leaderships that a node only remembers. */
export function withLiveness(
  members: readonly MemberReport[],
  answers: readonly NodeAnswer[],
): readonly (MemberReport & { readonly reachable: boolean })[] {
  const heard = peersOf(answers).filter((peer) => peer.alive ?? peer.connected);
  const reachable = new Set([...reportsOf(answers), ...heard].map(({ id }) => id));
  const groups = groupsOf(answers);
  return members.map((member) => ({
    ...member,
    leaderOf: groups.filter(({ leader }) => leader === member.id).map(({ group }) => group),
    reachable: reachable.has(member.id),
  }));
}

function peersOf(answers: readonly NodeAnswer[]): readonly PeerReport[] {
  return reportsOf(answers).flatMap(({ peers }) => peers);
}

/** The id of a node, followed by its name if it has one. */
export function idAndName(node: number, names: ReadonlyMap<number, string>): string {
  return names.has(node) ? `${node} ${names.get(node)}` : String(node);
}
