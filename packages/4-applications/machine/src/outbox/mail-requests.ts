// What the leaders of a sender and a receiver ask each other.
import { blob, flag, list, optional, struct, utf8 } from '@flotilla/bytes/internal';
import { type ClusterNode, type Peers, RequestId, type RequestKind, throughVoters } from '@flotilla/cluster/internal';
import { FlotillaError, isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { KvGroups, KvStore } from '@flotilla/kv';
import { storeFor } from '@flotilla/kv/internal/endpoint';
import type { Failure } from '@flotilla/machine-format/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import { addressOf } from '../instance/instance-address.js';
import type { StoredInstance } from './outbox-keeper.js';
import { FAILURE_WITH_DETAILS } from './receipt-format.js';

/** A request for the instance whose head has this key. */
interface Addressed {
  readonly to: Uint8Array;
}

/** Names the first messages that one instance has for another. */
export interface Offer extends Addressed {
  readonly from: Uint8Array;
  readonly messages: readonly { readonly id: string; readonly suffix: string }[];
  /** Whether the sender's quota is full, so that only deliveries make room. */
  readonly isFull?: boolean | undefined;
}

export interface Delivery {
  /** For the first messages, which have run now or earlier: the error, if the command has refused. */
  readonly refusals: readonly (Failure | undefined)[];
  /** Why the next one cannot run yet. */
  readonly wait: string | undefined;
}

/** Asks for items of an outbox. */
export interface Fetch extends Addressed {
  readonly suffixes: readonly string[];
}

const TEXT = utf8();

export const OFFER_MESSAGES: RequestKind<Offer, Delivery> = {
  id: RequestId.OfferMessages,
  name: 'offer messages to an instance',
  question: struct<Offer>({
    to: blob(),
    from: blob(),
    messages: list(struct<Offer['messages'][number]>({ id: TEXT, suffix: TEXT })),
    isFull: optional(flag),
  }),
  answer: struct<Delivery>({ refusals: list(optional(FAILURE_WITH_DETAILS)), wait: optional(TEXT) }),
};

/** A linearizable read. An item that has been recorded is undefined, and never comes back. */
export const FETCH_MESSAGES: RequestKind<Fetch, readonly (Uint8Array | undefined)[]> = {
  id: RequestId.FetchMessages,
  name: 'fetch messages from an instance',
  question: struct<Fetch>({ to: blob(), suffixes: list(TEXT) }),
  answer: list(optional(blob())),
};

/** The largest message crosses a link of 3 KB/s in this time (ms). A lost connection ends a request sooner. */
const TIMEOUT_MS = 60_000;

interface RouterParts {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
}

type Handler<Question, Answer> = (question: Question) => Promise<Answer>;

/** Takes requests to the member that leads an instance, which may be this one. */
export class MailRouter {
  readonly #parts: RouterParts;

  constructor(parts: RouterParts) {
    this.#parts = parts;
  }

  /** Answers the requests of one kind, and returns the function that makes one attempt to send such a request. */
  connect<Question extends Addressed, Answer>(
    kind: RequestKind<Question, Answer>,
    answer: Handler<Question, Answer>,
  ): Handler<Question, Answer> {
    const { node, peers } = this.#parts;
    peers.handle(kind, answer);
    return async (question) => {
      const group = this.groupOf(question.to);
      const ask = (member: number): Promise<Answer> =>
        member === node.nodeId
          ? answer(question)
          : peers.call(member, kind, question, { group, timeoutMs: TIMEOUT_MS });
      const voters = node.routing().groups.get(group)?.voters ?? [];
      return await throughVoters(this.#parts, { group, leader: node.leaderHint(group)?.node, voters }, ask);
    };
  }

  /** @throws {FlotillaError} NotReady */
  groupOf(head: Uint8Array): number {
    const group = groupOfVshard(this.#parts.node.routing(), vshardOfKey(head));
    if (group === undefined) throw notReady('the instance belongs to no group that this member knows of');
    return group;
  }

  /** @throws {FlotillaError} GroupNotFound, or WrongOwner if a split has taken the instance */
  placeOf(group: number, key: Uint8Array): StoredInstance {
    const operation = { kind: 'query', key, body: key } as const;
    return { group, store: storeFor(this.#parts.groups, group, { keyspace: 0, operation }), address: addressOf(key) };
  }

  /** Undefined if this member has no replica of the instance. */
  localStoreOf(head: Uint8Array): KvStore | undefined {
    try {
      return this.placeOf(this.groupOf(head), head).store;
    } catch (error) {
      if (isFlotillaError(error)) return undefined;
      throw error;
    }
  }

  /** The term in which this member leads a group. @throws {FlotillaError} NotLeader */
  ledTerm(group: number): number {
    const { role, term, leader } = this.#parts.node.groupStatus(group);
    if (role === 'leader') return term;
    const message = `this member does not lead group ${group}`;
    throw new FlotillaError('NotLeader', { message, details: { group, ...(leader !== undefined && { leader }) } });
  }
}
