import { blob, list, optional, struct, union, varint } from '@flotilla/bytes/internal';
import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import { groupOfVshard, type Split, VSHARD_COUNT } from '@flotilla/routing';
import {
  ENTRY_KEY_BYTES_MAX,
  ENTRY_VALUE_BYTES_MAX,
  PAGE_ENTRIES_MAX,
  type QueryPage,
  readPage,
} from '../../host/group/machine-pages.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { hasSessions } from '../../host/session/session-layer.js';
import type { QueryEntry } from '../../host/state-machine.js';
import { throughVoters } from '../control/through-leader.js';
import type { NodeLifecycle } from './node-lifecycle.js';
import { queryPeer, readReplica } from './watched-waits.js';

export const QUESTION_BYTES_MAX = 1_048_576;

/** What remains of a query over all groups for some vShards, which were last known to share a group. */
export interface QueryTask {
  readonly group: number;
  readonly vshards: readonly number[];
  readonly after: Uint8Array | undefined;
}

interface PageRequest extends QueryTask {
  readonly question: Uint8Array;
}

/** A page, or else the split in which some of the vShards have left the group. */
export type PageAnswer =
  | ({ readonly kind: 'page' } & QueryPage)
  | ({ readonly kind: 'split' } & Pick<Split, 'child' | 'vshards'>);

/** A linearizable page of `queryAll`, for any replica of a group. As a constant, it would stay in browsers' bundles. */
export function pageRequestKind(): RequestKind<PageRequest, PageAnswer> {
  const [vshards, key] = [list(varint, VSHARD_COUNT), blob(ENTRY_KEY_BYTES_MAX)];
  const entry = struct<QueryEntry>({ key, value: blob(ENTRY_VALUE_BYTES_MAX) });
  return {
    id: RequestId.QueryPage,
    name: 'a page of a query over all groups',
    question: struct<PageRequest>({ group: varint, vshards, after: optional(key), question: blob(QUESTION_BYTES_MAX) }),
    answer: union('answer to a request for a page', {
      page: [1, { entries: list(entry, PAGE_ENTRIES_MAX), cursor: optional(key) }],
      split: [2, { child: varint, vshards }],
    }),
  };
}

/** Asks a group for a page of `queryAll`, wherever the group is, and answers such requests of other nodes. */
export class PageRequests {
  readonly #node: NodeLifecycle;
  readonly #kind = pageRequestKind();

  constructor(node: NodeLifecycle) {
    this.#node = node;
    node.requests.handle(this.#kind, (request, _from, signal) => this.#answer(request, signal));
  }

  /** Makes one attempt. It does not wait for an election. */
  send(task: QueryTask, question: Uint8Array, signal: AbortSignal): Promise<PageAnswer> {
    const { runtime, view } = this.#node;
    const { peers, control } = this.#node.requireMember();
    const { routing } = view.state;
    const { group, vshards } = task;
    // The child of a split serves on the voters of its parent before the routing names it.
    const known = routing.groups.has(group) ? group : groupOfVshard(routing, vshards[0] as number);
    const voters = routing.groups.get(known ?? group)?.voters ?? [];
    const request = { ...task, question };
    return throughVoters({ peers, runtime }, { group, leader: control.leaders.leaderOf(group), voters }, (node) =>
      node === peers.nodeId
        ? this.#answer(request, signal)
        : queryPeer({ peers, runtime }, node, this.#kind, request, signal).catch((error: unknown) => {
            // A member that is starting has its connections a moment before it knows this request.
            throw isFlotillaError(error, 'MalformedFrame') ? notReady(`node ${node} does not answer queryAll`) : error;
          }),
    );
  }

  async #answer({ group, vshards, after, question }: PageRequest, given: AbortSignal): Promise<PageAnswer> {
    const { groups } = this.#node.requireMember().data;
    await readReplica(this.#node.runtime, groups, group);
    const asked = new Set(vshards);
    // No fork comes between the look at the splits and the first step of the machine, since both share a turn.
    return groups.inQueryTurn(group, given, async (machine, { signal }): Promise<PageAnswer> => {
      const wrapper = groups.stateMachine(group);
      const splits = hasSessions(wrapper) ? wrapper.splits.ofVshards : [];
      const split = splits.find((each) => each.vshards.some((vshard) => asked.has(vshard)));
      if (split !== undefined) return { kind: 'split', child: split.child, vshards: split.vshards };
      const page = await readPage(this.#node.runtime, machine, question, { vshards: asked, after, signal });
      return { kind: 'page', ...page };
    });
  }
}
