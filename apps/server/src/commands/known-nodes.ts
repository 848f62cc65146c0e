import { groupsOf, type NodeAnswer, type PeerReport } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';

/** Names of nodes by id, also of those that do not answer. Nodes without a name are left out. */
export function nodeNames(answers: readonly NodeAnswer[]): ReadonlyMap<number, string> {
  const own = answers.flatMap((answer) => (answer.reachable ? [answer.report] : []));
  const named = [...peersOf(answers), ...own].filter(({ id, name }) => id !== 0 && name !== '');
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
  return answers.filter((answer) => !removed.has(answer.reachable ? answer.report.id : answer.id));
}

/**
 * Voters that lost their address to a server with another data folder. They are unreachable but still count for
 * quorums.
 */
export function votersWithoutAddress(
  answers: readonly NodeAnswer[],
): readonly Extract<NodeAnswer, { readonly reachable: false }>[] {
  const voters = new Set(groupsOf(answers).flatMap((group) => group.voters));
  const answered = new Set(answers.map((answer) => (answer.reachable ? answer.report.id : answer.id)));
  const lost = new Map(
    peersOf(answers)
      .filter(({ id, addresses }) => addresses.length === 0 && voters.has(id) && !answered.has(id))
      .map((peer) => [peer.id, peer]),
  );
  return [...lost.values()].map(({ id }) => ({
    reachable: false,
    endpoint: '',
    id,
    error: new FlotillaError('Unreachable', {
      message:
        'another node has its address now. Start the server with the data folder of this node again; ' +
        `if that is lost, run "flotilla members replace ${id} NEW" with the id of the new node`,
      details: { address: '' },
    }),
  }));
}

function peersOf(answers: readonly NodeAnswer[]): readonly PeerReport[] {
  return answers.flatMap((answer) => (answer.reachable ? answer.report.peers : []));
}
