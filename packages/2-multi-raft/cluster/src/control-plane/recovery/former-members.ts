import { FlotillaError, invalidConfig, timedOut, toFlotillaError } from '@flotilla/errors/internal';
import { METADATA_GROUP, type NodeInfo } from '@flotilla/routing/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { CLUSTER_LEVEL } from '../metadata/cluster-level.js';
import { PeerLinks } from '../../host/peers/peer-links.js';
import { isRefusal } from '../bootstrap/seed-survey.js';
import type { ClusterRecoveryReport } from './recovery-report.js';

/** A member that does not answer within this time counts as gone (ms). */
const ANSWER_TIMEOUT_MS = 3_000;

/**
 * Dials the other voters before a recovery. If they are a majority together with the stopped node, the cluster lives,
 * and a recovery would make a second one. A server that refuses the connection may be a member, so it counts.
 *
 * @param isOwnFailure Whether a dial has failed because this process lacks what its transport needs
 * @throws UnsafeMembershipChange; InvalidConfig if this process cannot dial
 */
export async function checkMajorityIsGone(
  { clusterId, node, others, voters }: ClusterRecoveryReport,
  runtime: Runtime,
  transports: readonly Transport[],
  isOwnFailure: (error: FlotillaError) => boolean,
): Promise<void> {
  const ignore = (): void => undefined;
  const identity = { clusterId: undefined, nodeId: 0, incarnation: node.incarnation, clusterEpoch: 0, hostEpoch: 0 };
  const links = new PeerLinks({
    runtime,
    transports,
    directory: () => undefined,
    identity: () => ({ ...identity, addresses: [], levelMax: CLUSTER_LEVEL, clusterLevel: 0 }),
    serve: () => Promise.resolve(new Uint8Array()),
    control: ignore,
    client: ignore,
  });
  /** Undefined if this process cannot ask. */
  const answersAt = async (id: number, address: string): Promise<boolean | undefined> => {
    if (!links.canDial(address)) return undefined;
    const deadline = { ms: ANSWER_TIMEOUT_MS, expired: () => timedOut('dial', ANSWER_TIMEOUT_MS) };
    try {
      const { hello, close } = await withDeadline(runtime, deadline, (signal) => links.dialForJoin(address, signal));
      close();
      return hello.clusterId === clusterId && hello.nodeId === id;
    } catch (cause) {
      const error = toFlotillaError(cause);
      if (error.code === 'InvalidConfig') throw error;
      return isOwnFailure(error) ? undefined : isRefusal(error);
    }
  };
  const ask = async (member: NodeInfo): Promise<NodeInfo[]> => {
    const answers = await Promise.all(member.addresses.map((address) => answersAt(member.id, address)));
    if (answers.length > 0 && answers.every((each) => each === undefined)) throw cannotAsk(member);
    return answers.includes(true) ? [member] : [];
  };
  const asking = Promise.all(others.filter(({ id }) => voters.includes(id)).map(ask));
  const running = (await asking.finally(() => links.close())).flat();
  const count = running.length + (voters.includes(node.id) ? 1 : 0);
  if (running.length === 0 || 2 * count <= voters.length) return;
  const names = running.map(({ id, addresses }) => `node ${id} at ${addresses[0]}`).join(', ');
  throw new FlotillaError('UnsafeMembershipChange', {
    message:
      `the cluster has not lost its majority, since servers answer as ${names}. A recovery would make a second ` +
      'cluster. Start this server as before. If a group then still lacks its majority, use "flotilla repair"',
    details: { node: node.id, group: METADATA_GROUP, voters: count, required: Math.floor(voters.length / 2) + 1 },
  });
}

function cannotAsk({ id, addresses }: NodeInfo): FlotillaError {
  const reason = `this process cannot dial node ${id} at ${addresses.join(', ')}, so it does not know whether the cluster lives`;
  return invalidConfig('transports', reason, { message: reason });
}
