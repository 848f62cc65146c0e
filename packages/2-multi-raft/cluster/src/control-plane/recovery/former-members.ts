import { FlotillaError, timedOut, toFlotillaError } from '@flotilla/errors/internal';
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
 * @throws UnsafeMembershipChange; InvalidConfig if this process may not dial
 */
export async function checkMajorityIsGone(
  { clusterId, node, others, voters }: ClusterRecoveryReport,
  runtime: Runtime,
  transports: readonly Transport[],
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
  const answersAt = async (id: number, address: string): Promise<boolean> => {
    const deadline = { ms: ANSWER_TIMEOUT_MS, expired: () => timedOut('dial', ANSWER_TIMEOUT_MS) };
    try {
      const { hello, close } = await withDeadline(runtime, deadline, (signal) => links.dialForJoin(address, signal));
      close();
      return hello.clusterId === clusterId && hello.nodeId === id;
    } catch (cause) {
      const error = toFlotillaError(cause);
      if (error.code === 'InvalidConfig') throw error;
      return isRefusal(error);
    }
  };
  const ask = async (member: NodeInfo): Promise<NodeInfo[]> => {
    const dials = member.addresses.filter((each) => links.canDial(each)).map((each) => answersAt(member.id, each));
    return (await Promise.all(dials)).includes(true) ? [member] : [];
  };
  const asking = Promise.all(others.filter(({ id }) => voters.includes(id)).map(ask));
  const running = (await asking.finally(() => links.close())).flat();
  const count = running.length + (voters.includes(node.id) ? 1 : 0);
  if (running.length === 0 || 2 * count <= voters.length) return;
  const names = running.map(({ id, addresses }) => `node ${id} at ${addresses[0]}`).join(', ');
  throw new FlotillaError('UnsafeMembershipChange', {
    message:
      `the cluster has not lost its majority, since servers answer as ${names}. A recovery would make a second ` +
      'cluster. Start this server as before, and the cluster serves with all its data',
    details: { node: node.id, group: METADATA_GROUP, voters: count, required: Math.floor(voters.length / 2) + 1 },
  });
}
