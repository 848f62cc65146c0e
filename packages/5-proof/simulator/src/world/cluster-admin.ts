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
    remove: (id) => {
      this.dismissed.add(id);
      return this.#call(`remove of node ${id}`, ({ members }, options) => members.remove(id, options));
    },
    keep: (id) => this.#call(`keep of node ${id}`, ({ members }, options) => members.keep(id, options)),
    replace: (old, fresh) => {
      this.dismissed.add(old);
      return this.#call(`replacement of node ${old}`, ({ members }, options) => members.replace(old, fresh, options));
    },
  };

  /** Transfers the leadership of a group to one of its voters. Resolves when that voter leads. */
  transfer(group: number, to: number): Promise<void> {
    return this.#call(`transfer of group ${group}`, (node, options) => node.transfer(group, to, options));
  }

  /** Runs a sweep of the rebalancer now. */
  rebalance(): Promise<void> {
    return this.#call('rebalance', (node, options) => node.rebalance(options));
  }

  /** Halves a group; resolves when the split has ended. */
  split(group: number): Promise<void> {
    return this.#call(`split of group ${group}`, (node, options) => node.split(group, options));
  }

  /** Gives a vShard its own group with a replica on a node. */
  migrate(vshard: number, to: number): Promise<void> {
    return this.#call('migration', (node, options) => node.migrate(vshard, to, options));
  }

  async #call(
    operation: string,
    work: (node: ClusterNode, options: { readonly signal: AbortSignal }) => Promise<unknown>,
  ): Promise<void> {
    const node = this.#cluster.readyNode();
    if (node === undefined) throw notReady('no node is ready');
    const expired = (): Error => timedOut(operation, CALL_TIMEOUT_MS, { message: `no answer to: ${operation}` });
    await withDeadline(this.#cluster.director, { ms: CALL_TIMEOUT_MS, expired }, (signal) => work(node, { signal }));
  }
}
