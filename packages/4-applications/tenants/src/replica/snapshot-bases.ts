// A member that has missed a few changes should not get its whole group again. So before the leader writes a snapshot
// for it, it asks up to which revision of the store that member has its files.
import { varint } from '@flotilla/bytes/internal';
import {
  type ClusterNode,
  type MemberServices,
  peersOf,
  RequestId,
  type RequestKind,
  servicesOf,
} from '@flotilla/cluster/internal';
import { isFlotillaError } from '@flotilla/errors';

const ASK_BASE: RequestKind<number, number> = {
  id: RequestId.TenantSnapshotBase,
  name: 'ask which tenants a replica has',
  question: varint,
  answer: varint,
};

/** What the snapshots of a member's groups may leave out. Until it has started, that is nothing. */
export class SnapshotBases {
  #node: ClusterNode | undefined;

  /** @param ownBase That of this member's replica of a group */
  start(node: ClusterNode, ownBase: (group: number) => number): void {
    this.#node = node;
    (servicesOf(node) as MemberServices).serveRequests(ASK_BASE, async (group) => ownBase(group));
  }

  async of(peer: number, group: number): Promise<number> {
    try {
      return (await (this.#node && peersOf(this.#node)?.call(peer, ASK_BASE, group))) ?? 0;
    } catch (error) {
      // It does not know the request, and so keeps no files.
      if (isFlotillaError(error, 'MalformedFrame')) return 0;
      throw error;
    }
  }
}
