import type { UnfitLeaders } from '../host/group/leader-wishes.js';
import type { WriteBudget } from '../host/group/write-budget.js';
import type { ErasureTarget, MissedReplica } from '../host/erasable.js';
import { groupNotFound } from '../host/errors.js';
import type { RequestHandler, RequestKind } from '../host/peers/peer-requests.js';
import type { ClusterNode } from './cluster-node.js';
import type { Peers } from './control/peers.js';
import type { NodeLifecycle } from './node/node-lifecycle.js';
import type { KeyspaceTraffic } from './rebalancer/keyspace-traffic.js';

/** What the store needs of a `ClusterNode` beyond its public methods. */
export interface MemberServices {
  /** The other members; undefined until the node belongs to a cluster. */
  readonly peers: Peers | undefined;
  /** Counts how clients use named keyspaces. */
  readonly keyspaceTraffic: KeyspaceTraffic;
  /** Answers a kind of request from other members. Unlike `Peers.handle`, it works before the node is a member. */
  serveRequests<Q, A>(kind: RequestKind<Q, A>, handler: RequestHandler<Q, A>): void;
  /** See `GroupRequests.pauseProposals`. @throws {FlotillaError} GroupNotFound, NotLeader */
  pauseProposals(group: number): ProposalPause;
  /** Undefined unless a peer copies the group from this node. */
  writeBudgetOf(group: number): WriteBudget | undefined;
  /** Says which nodes should not get the leadership of a group. It holds until the replica here is closed. */
  noteUnfitLeaders(group: number, unfit: UnfitLeaders): void;
  /** Resolves when a replica has applied all that was committed before the call. It never trusts a read lease. */
  readWithQuorum(group: number, signal: AbortSignal): Promise<void>;
  /**
   * Removes from this node's disk the entries and snapshots that the targets name, once its replicas have applied them,
   * and all entries that it has dropped before. Resolves to the replicas for which it could not.
   */
  eraseFiles(targets: readonly ErasureTarget[], signal: AbortSignal): Promise<readonly MissedReplica[]>;
}

/** A leader that keeps new proposals out of its log. */
export interface ProposalPause {
  /** Resolves when the entries from before the pause are applied. */
  drained(signal: AbortSignal): Promise<unknown>;
  release(): void;
}

/**
 * Undefined for a program's own stand-in for a node, which has only public methods. The caller decides what then
 * happens.
 */
export function servicesOf(node: Partial<ClusterNode>): MemberServices | undefined {
  return node.internals === undefined ? undefined : new NodeServices(node.internals());
}

class NodeServices implements MemberServices {
  readonly #node: NodeLifecycle;

  constructor(node: NodeLifecycle) {
    this.#node = node;
  }

  get peers(): Peers | undefined {
    return this.#node.member?.peers;
  }

  get keyspaceTraffic(): KeyspaceTraffic {
    return this.#node.traffic.keyspaces;
  }

  writeBudgetOf(group: number): WriteBudget | undefined {
    return this.#node.member?.data.groups.set.get(group)?.requests.budget;
  }

  serveRequests<Q, A>(kind: RequestKind<Q, A>, handler: RequestHandler<Q, A>): void {
    this.#node.requests.handle(kind, handler);
  }

  noteUnfitLeaders(group: number, unfit: UnfitLeaders): void {
    const replica = this.#node.member?.data.groups.set.get(group);
    if (replica !== undefined) replica.unfit = unfit;
  }

  pauseProposals(group: number): ProposalPause {
    const replica = this.#node.requireMember().data.groups.set.get(group);
    if (replica === undefined) throw groupNotFound(group);
    // Proposals that waited for the previous pause must not wait for this one too.
    replica.flushRequests();
    const { lastIndex, release } = replica.requests.pauseProposals();
    return { drained: (signal) => replica.watermark.wait(lastIndex, signal), release };
  }

  eraseFiles(targets: readonly ErasureTarget[], signal: AbortSignal): Promise<readonly MissedReplica[]> {
    return this.#node.requireMember().data.erasure.erase(targets, signal);
  }

  async readWithQuorum(group: number, signal: AbortSignal): Promise<void> {
    const { groups } = this.#node.requireMember().data;
    groups.set.get(group)?.requests.bypassLease();
    await groups.readIndex(group, { signal });
  }
}
