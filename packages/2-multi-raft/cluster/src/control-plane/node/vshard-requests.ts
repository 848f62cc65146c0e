import { blob, struct, varint } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { invalidConfig, notReady } from '@flotilla/errors/internal';
import { groupOfVshard } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { decodeSessionResult } from '../../host/session/session-result.js';
import { hasSessions } from '../../host/session/session-layer.js';
import type { Peers } from '../control/peers.js';
import { type LeaderFinder, throughVoters } from '../control/through-leader.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import type { ClientTraffic } from '../rebalancer/own-load.js';

interface VshardRequest {
  readonly group: number;
  readonly vshard: number;
  readonly body: Uint8Array;
}

type VshardRequestKind = RequestKind<VshardRequest, Uint8Array>;

const CODECS = { question: struct<VshardRequest>({ group: varint, vshard: varint, body: blob() }), answer: blob() };
/** A session envelope for the leader of a group. The answer is the result of the wrapped state machine. */
export const CALL_GROUP: VshardRequestKind = { id: RequestId.CallGroup, name: 'call a group', ...CODECS };
/** A linearizable query for any replica of a group. */
export const QUERY_GROUP: VshardRequestKind = { id: RequestId.QueryGroup, name: 'query a group', ...CODECS };

/** Options for `VshardRequests`. */
export interface VshardRequestsOptions {
  readonly runtime: Runtime;
  readonly view: MetadataView;
  readonly groups: HostedGroups;
  readonly peers: Peers;
  readonly leaders: LeaderFinder;
  readonly traffic: ClientTraffic;
}

/** Takes calls and queries to the group that owns their vShard, wherever it is, and answers those of other nodes. */
export class VshardRequests {
  readonly #options: VshardRequestsOptions;

  constructor(options: VshardRequestsOptions) {
    this.#options = options;
    for (const kind of [CALL_GROUP, QUERY_GROUP]) options.peers.handle(kind, (request) => this.#answer(kind, request));
  }

  /** Makes one attempt. It follows redirects, and does not wait for an election. */
  async send(kind: VshardRequestKind, vshard: number, body: Uint8Array): Promise<Uint8Array> {
    const { routing } = this.#options.view.state;
    let group = groupOfVshard(routing, vshard);
    if (group === undefined) throw notReady(`vShard ${vshard} belongs to no group that this node knows of`);
    const voters = routing.groups.get(group)?.voters ?? [];
    for (;;) {
      try {
        return await this.#askGroup(kind, { group, vshard, body }, voters);
      } catch (error) {
        // The child of a split serves on the voters of its parent before the routing names it.
        const child: number | undefined = isFlotillaError(error, 'WrongOwner') ? error.details.hint : undefined;
        if (child === undefined || child <= group) throw error;
        group = child;
      }
    }
  }

  #askGroup(kind: VshardRequestKind, request: VshardRequest, voters: readonly number[]): Promise<Uint8Array> {
    const { peers, leaders } = this.#options;
    const { group } = request;
    return throughVoters(this.#options, { group, leader: leaders.leaderOf(group), voters }, (node) => {
      if (node === peers.nodeId) return this.#answer(kind, request);
      return peers.call(node, kind, request, { group });
    });
  }

  async #answer(kind: VshardRequestKind, request: VshardRequest): Promise<Uint8Array> {
    const { groups, traffic } = this.#options;
    const { group, vshard, body } = request;
    this.#checkOwner(request);
    traffic.count(vshard);
    if (kind === CALL_GROUP) return decodeSessionResult((await groups.proposeToGroup(group, body)).result);
    await groups.readIndex(group);
    // The vShard may have left in the meantime.
    return groups.query(group, body, () => this.#checkOwner(request));
  }

  /** @throws GroupNotFound, WrongOwner, InvalidConfig */
  #checkOwner({ group, vshard }: VshardRequest): void {
    const machine = this.#options.groups.stateMachine(group);
    if (!hasSessions(machine))
      throw invalidConfig('stateMachine', 'call and query need each state machine wrapped in a SessionStateMachine');
    const moved = machine.splits.refusal(vshard);
    if (moved !== undefined) throw moved;
  }
}
