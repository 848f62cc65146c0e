import type { ClusterNode, Members } from '@flotilla/cluster';
import { notReady, timedOut } from '@flotilla/errors/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';

/** Timeout of an admin call, since a dead node never answers (virtual ms). */
const CALL_TIMEOUT_MS = 30_000;

/** The members of `SimulatedCluster` that admin calls use. */
export interface AdminTarget {
  readonly director: Runtime;
  readyNode(): ClusterNode | undefined;
}

/** Admin calls, made on any ready node. They reject with NotReady if no node is ready. */
export class ClusterAdmin {
  /** Nodes that were asked to leave. */
  readonly dismissed: Set<number> = new Set();
  readonly #cluster: AdminTarget;

  constructor(cluster: AdminTarget) {
    this.#cluster = cluster;
  }

  /** Membership changes; see `Members`. */
  readonly members: Pick<Members, 'remove' | 'replace' | 'keep'> = {
    remove: (node) =>
      this.#remove(node, `remove of node ${node}`, (members, signal) => members.remove(node, { signal })),
    keep: (node) => this.#call(`call of node ${node} to stay`, (members, signal) => members.keep(node, { signal })),
    replace: (old, fresh) =>
      this.#remove(old, `replacement of node ${old} by ${fresh}`, (members, signal) =>
        members.replace(old, fresh, { signal }),
      ),
  };

  /** Transfers the leadership of a group to one of its voters. Resolves when that voter leads. */
  async transfer(group: number, to: number): Promise<void> {
    const node = this.#ready();
    await this.#withTimeout(`transfer of group ${group}`, (signal) => node.transfer(group, to, { signal }));
  }

  /** Runs a sweep of the rebalancer now. */
  async rebalance(): Promise<void> {
    const node = this.#ready();
    await this.#withTimeout('rebalance', async (signal) => void (await node.rebalance({ signal })));
  }

  /** Halves a group; resolves when the split has ended. */
  async split(group: number): Promise<void> {
    const node = this.#ready();
    await this.#withTimeout(`split of group ${group}`, async (signal) => void (await node.split(group, { signal })));
  }

  /** Gives a vShard its own group with a replica on a node. */
  async migrate(vshard: number, to: number): Promise<void> {
    const node = this.#ready();
    await this.#withTimeout('migration', async (signal) => void (await node.migrate(vshard, to, { signal })));
  }

  #remove(
    node: number,
    operation: string,
    work: (members: Members, signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    this.dismissed.add(node);
    return this.#call(operation, work);
  }

  async #call(operation: string, work: (members: Members, signal: AbortSignal) => Promise<void>): Promise<void> {
    const { members } = this.#ready();
    await this.#withTimeout(operation, (signal) => work(members, signal));
  }

  #ready(): ClusterNode {
    const node = this.#cluster.readyNode();
    if (node !== undefined) return node;
    throw notReady('no node is ready');
  }

  #withTimeout(operation: string, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const expired = (): Error => timedOut(operation, CALL_TIMEOUT_MS, { message: `no answer to: ${operation}` });
    return withDeadline(this.#cluster.director, { ms: CALL_TIMEOUT_MS, expired }, work);
  }
}
