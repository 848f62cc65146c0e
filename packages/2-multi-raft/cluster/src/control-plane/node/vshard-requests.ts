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
import { type KnownGroup, type LeaderFinder, throughVoters } from '../control/through-leader.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import type { ClientTraffic } from '../rebalancer/own-load.js';
import { queryPeer, readReplica } from './watched-waits.js';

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
const QUERY_GROUP: VshardRequestKind = { id: RequestId.QueryGroup, name: 'query a group', ...CODECS };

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
    const { peers } = options;
    peers.handle(CALL_GROUP, (request) => this.#propose(request));
    peers.handle(QUERY_GROUP, (request, _from, signal) => this.#query(request, signal));
  }

  /** @param body A session envelope */
  call(vshard: number, body: Uint8Array): Promise<Uint8Array> {
    const { peers } = this.#options;
    return this.#send(vshard, (node, group) => {
      const request = { group, vshard, body };
      return node === peers.nodeId ? this.#propose(request) : peers.call(node, CALL_GROUP, request, { group });
    });
  }

  /** @param signal Ends the query, also at another node */
  query(vshard: number, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { peers } = this.#options;
    return this.#send(vshard, (node, group) => {
      const request = { group, vshard, body };
      if (node === peers.nodeId) return this.#query(request, signal);
      return queryPeer(this.#options, node, QUERY_GROUP, request, signal);
    });
  }

  /** Makes one attempt. It follows redirects, and does not wait for an election. */
  async #send(vshard: number, ask: (node: number, group: number) => Promise<Uint8Array>): Promise<Uint8Array> {
    const { view, leaders } = this.#options;
    const { routing } = view.state;
    let group = groupOfVshard(routing, vshard);
    if (group === undefined) throw notReady(`vShard ${vshard} belongs to no group that this node knows of`);
    const voters = routing.groups.get(group)?.voters ?? [];
    for (;;) {
      const known: KnownGroup = { group, leader: leaders.leaderOf(group), voters };
      try {
        return await throughVoters(this.#options, known, (node) => ask(node, known.group));
      } catch (error) {
        // The child of a split serves on the voters of its parent before the routing names it.
        const child: number | undefined = isFlotillaError(error, 'WrongOwner') ? error.details.hint : undefined;
        if (child === undefined || child <= group) throw error;
        group = child;
      }
    }
  }

  async #propose(request: VshardRequest): Promise<Uint8Array> {
    this.#admit(request);
    return decodeSessionResult((await this.#options.groups.proposeToGroup(request.group, request.body)).result);
  }

  async #query(request: VshardRequest, signal: AbortSignal): Promise<Uint8Array> {
    this.#admit(request);
    const { runtime, groups } = this.#options;
    await readReplica(runtime, groups, request.group);
    // The vShard may have left in the meantime.
    return groups.query(request.group, request.body, signal, () => this.#checkOwner(request));
  }

  #admit(request: VshardRequest): void {
    this.#checkOwner(request);
    this.#options.traffic.count(request.vshard);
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
