import { utf8Encode } from '@flotilla/bytes/internal';
import type { ConnectedWatch, FlotillaClient } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { delay, withDeadline } from '@flotilla/runtime';
import type { VirtualRuntime } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** For this client, a computer is turned off this long after its node was removed (virtual ms). */
const TURNED_OFF_AFTER_MS = 30_000;
const POLL_MS = 1_000;
/** A cluster at rest answers within this long (virtual ms). */
const ANSWER_MS = 60_000;
const KEY = 'idle';

/** Options for an idle client. */
export interface KvIdleClientOptions {
  readonly client: FlotillaClient;
  /** The client's name on the cluster's network. */
  readonly host: string;
  readonly runtime: VirtualRuntime;
  /** Whether the client watches a key while it is idle. */
  readonly watches: boolean;
}

/**
 * A client that connects and then stays idle until the cluster has settled. Meanwhile all members may be replaced, and
 * their computers become unreachable for it. It must have learned of the new members on its own.
 */
export class KvIdleClient {
  readonly #cluster: SimulatedCluster;
  readonly #client: FlotillaClient;
  readonly #host: string;
  readonly #runtime: VirtualRuntime;
  readonly #watch: ConnectedWatch | undefined;
  /** The node that ran on each computer when the client connected. */
  readonly #initialNodes = new Map<string, number>();
  /** When each computer's node was first seen to be removed. */
  readonly #removedAt = new Map<string, number>();
  /** Computers that this client cannot reach. New nodes may run on them, and lead groups. */
  readonly #turnedOff = new Set<string>();
  #isOver = false;

  constructor(cluster: SimulatedCluster, { client, host, runtime, watches }: KvIdleClientOptions) {
    this.#cluster = cluster;
    this.#client = client;
    this.#host = host;
    this.#runtime = runtime;
    this.#watch = watches ? client.watch(KEY) : undefined;
    for (const { name, nodeId } of cluster.nodes.values())
      if (nodeId !== undefined) this.#initialNodes.set(name, nodeId);
  }

  /** Turns computers off for the client until it is used. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      this.#turnOff();
      await delay(this.#runtime, POLL_MS);
    }
  }

  #turnOff(): void {
    const { nodes, network } = this.#cluster;
    const members = this.#cluster.readyNode()?.topology().nodes;
    if (members === undefined) return;
    const now = this.#runtime.now();
    for (const [name, id] of this.#initialNodes) {
      if ((members.get(id)?.state ?? 'decommissioned') !== 'decommissioned') continue;
      const removedAt = this.#removedAt.get(name) ?? now;
      this.#removedAt.set(name, removedAt);
      // Removed computers rejoin at their old addresses, so some member must run on a computer that the client did not
      // know.
      const isServed = [...nodes.values()].some((node) => !this.#initialNodes.has(node.name) && isMember(node));
      if (now - removedAt < TURNED_OFF_AFTER_MS || !isServed) continue;
      this.#turnedOff.add(name);
      network.cut(this.#host, name);
      network.cut(name, this.#host);
      network.breakConnections(this.#host, name);
    }
  }

  /** A removed computer that joined again is a member like any other, and may lead a group. */
  #turnOnAgain(): void {
    const { nodes, network } = this.#cluster;
    for (const name of this.#removedAt.keys()) {
      const node = nodes.get(name);
      if (node === undefined || !isMember(node)) continue;
      network.heal(this.#host, name);
      network.heal(name, this.#host);
    }
  }

  /**
   * Uses the client again, once the cluster has settled.
   * @throws {InvariantViolation} if it does not find the cluster
   */
  async finish(): Promise<void> {
    this.#turnOff();
    this.#isOver = true;
    this.#turnOnAgain();
    const replaced = [...this.#removedAt.keys()].join(' ');
    const what = `a client that was idle while ${replaced || 'no member'} was replaced`;
    try {
      // Any reachable node supplies the map, even if the leader is unreachable.
      if (this.#isLeaderTurnedOff()) {
        await this.#client.admin.members.list({ timeoutMs: ANSWER_MS });
        return;
      }
      await this.#client.put(KEY, 'awake', { timeoutMs: ANSWER_MS });
      await withDeadline(
        this.#runtime,
        { ms: ANSWER_MS, expired: () => new Error('its watch shows nothing') },
        async () => await this.#watch?.[Symbol.asyncIterator]().next(),
      );
    } catch (error) {
      // The watch may fail if its events were compacted.
      if (isFlotillaError(error, 'Compacted')) return;
      violated('idle-client', `${what} does not find the cluster: ${String(error)}`);
    }
  }

  #isLeaderTurnedOff(): boolean {
    const routing = this.#cluster.readyNode()?.routing();
    const group = routing === undefined ? undefined : groupOfVshard(routing, vshardOfKey(utf8Encode(KEY)));
    return group !== undefined && this.#turnedOff.has(this.#cluster.leaderOf(group) ?? '');
  }
}

function isMember({ running }: { readonly running: ReturnType<SimulatedCluster['readyNode']> }): boolean {
  return running?.topology().nodes.get(running.nodeId)?.state === 'active';
}
