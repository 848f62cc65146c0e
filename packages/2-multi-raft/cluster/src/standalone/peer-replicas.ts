import { list, optional, struct, varint } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import type { Group } from '../host/group/group.js';
import { RequestId, type RequestKind } from '../host/peers/peer-requests.js';
import { idsIn } from './member-change.js';
import { probeMember, type Prober, ROSTER_TIMEOUT_MS } from './member-probe.js';
import type { ReplicaList } from './replica-list.js';
import type { NodeParts } from './node-parts.js';

/** What a MultiRaft node says about one of its replicas. */
export interface ReplicaSummary {
  readonly group: number;
  /** Empty if the node has joined the group. */
  readonly founders: readonly number[];
  /** Voters and learners. Empty while the replica cannot tell: see `settledMembers`. */
  readonly members: readonly number[];
}

/** Asks for the replica of one group, or for all replicas. Releases before 0.11 refuse it. */
export const LIST_REPLICAS: RequestKind<number | undefined, readonly ReplicaSummary[]> = /* @__PURE__ */ (() => ({
  id: RequestId.ListReplicas,
  name: 'list replicas',
  open: true,
  question: optional(varint),
  answer: list(struct<ReplicaSummary>({ group: varint, founders: list(varint), members: list(varint) })),
}))();

/**
 * A replica that replays its log, or that catches up after it has joined, passes through former lists of members. A
 * change of members is applied only once its commit index is stored, so a replay ends with the latest list.
 */
function settledMembers(replica: Group, founders: readonly number[]): readonly number[] {
  const members = idsIn(replica.confState);
  return replica.isReplaying || (founders.length === 0 && !members.includes(replica.nodeId)) ? [] : members;
}

/** A node that has not answered a probe is not probed again for this long, so it delays only one call (ms). */
const SILENT_MS = 60_000;

/** `unknown`: the node has not answered, or runs an earlier release. */
export type PeerReplica = ReplicaSummary | 'none' | 'unknown';

/** The MultiRaft that asks. */
export interface ReplicaProber extends Prober {
  readonly clusterId: string;
}

/**
 * Knows which replicas the other nodes of a MultiRaft hold. Each node lists them once for each connection, so founding
 * many groups costs no round trip for each group. That list can be outdated: confirm it with `ask` before you refuse.
 */
export class PeerReplicas {
  readonly #parts: NodeParts;
  readonly #prober: ReplicaProber;
  readonly #lists = new Map<number, Map<number, ReplicaSummary>>();
  readonly #firstLists = new Map<number, Promise<unknown>>();
  /** Connected nodes whose list has not arrived yet. */
  readonly #awaited = new Set<number>();
  /** When the last probe of each node has failed (ms). */
  readonly #silentAtMs = new Map<number, number>();

  constructor(parts: NodeParts, prober: ReplicaProber, replicas: ReplicaList) {
    this.#parts = parts;
    this.#prober = prober;
    parts.requests.handle(LIST_REPLICAS, async (wanted) =>
      (wanted === undefined ? replicas.all : [replicas.get(wanted) ?? []].flat()).map(({ group, founders = [] }) => {
        const replica = parts.groups.set.get(group);
        return { group, founders, members: replica === undefined ? [] : settledMembers(replica, founders) };
      }),
    );
  }

  connected(node: number): void {
    this.#awaited.add(node);
    void this.refresh(node);
  }

  isAwaited(node: number): boolean {
    return this.#awaited.has(node);
  }

  /** As of the node's last answer. */
  known(node: number, group: number): PeerReplica {
    const replicas = this.#lists.get(node);
    return replicas === undefined ? 'unknown' : (replicas.get(group) ?? 'none');
  }

  /** Resolves once the node has listed its replicas, or the first attempt to ask it has failed. */
  async firstList(node: number): Promise<void> {
    if (this.#lists.has(node)) return;
    if (!this.#firstLists.has(node)) this.#firstLists.set(node, this.refresh(node));
    await this.#firstLists.get(node);
  }

  /** Asks for all replicas of the node. Never rejects. */
  async refresh(node: number): Promise<void> {
    const replicas = await this.#request(node, undefined);
    if (replicas === undefined) return;
    this.#lists.set(node, new Map(replicas.map((replica) => [replica.group, replica])));
    this.#awaited.delete(node);
  }

  /** Asks the node for its replica of a group now. Never rejects. */
  async ask(node: number, group: number): Promise<PeerReplica> {
    const replicas = await this.#request(node, group);
    if (replicas === undefined) return 'unknown';
    const [replica] = replicas;
    if (replica === undefined) this.#lists.get(node)?.delete(group);
    else this.#lists.get(node)?.set(group, replica);
    return replica ?? 'none';
  }

  async #request(node: number, group: number | undefined): Promise<readonly ReplicaSummary[] | undefined> {
    const { links, requests, stopping } = this.#parts;
    try {
      if (!links.isConnected(node)) return await this.#probe(node, group);
      return await requests.call(node, LIST_REPLICAS, group, { timeoutMs: ROSTER_TIMEOUT_MS, signal: stopping });
    } catch (error) {
      // An earlier release does not know the request, and will never list its replicas.
      if (isFlotillaError(error, 'MalformedFrame')) this.#awaited.delete(node);
      return undefined;
    }
  }

  /** A node that does not list this one refuses its link, and still answers a probe. */
  async #probe(node: number, group: number | undefined): Promise<readonly ReplicaSummary[] | undefined> {
    const address = this.#prober.members.get(node);
    if (address === undefined) return undefined;
    const { runtime } = this.#prober;
    if (runtime.now() < (this.#silentAtMs.get(node) ?? -Infinity) + SILENT_MS) return undefined;
    const { answer, hello } = await probeMember(this.#prober, address, LIST_REPLICAS, group).catch((error: unknown) => {
      if (isFlotillaError(error, 'Timeout')) this.#silentAtMs.set(node, runtime.now());
      throw error;
    });
    if (hello.nodeId !== node || hello.clusterId !== this.#prober.clusterId) return undefined;
    this.#parts.checkFolders(hello);
    return answer;
  }
}
