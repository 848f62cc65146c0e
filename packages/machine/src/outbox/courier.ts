import { utf8Encode } from '@flotilla/bytes';
import type { ClusterNode } from '@flotilla/cluster';
import { FlotillaError } from '@flotilla/errors';
import { notReady, shown } from '@flotilla/errors/internal';
import { headKeyOf, toOneByteString } from '@flotilla/kv/internal/protocol';
import {
  callOf,
  decodeOutboxItem,
  keyWithSuffix,
  OUTBOX_PREFIX,
  RECEIPT_PREFIX,
  type Steps,
} from '@flotilla/machine-format/internal';
import { addressOf } from '../instance/instance-address.js';
import type { Message } from '../leader/batch-runner.js';
import type { Proposer } from '../leader/proposer.js';
import {
  type Delivery,
  type Fetch,
  FETCH_MESSAGES,
  type MailRouter,
  type Offer,
  OFFER_MESSAGES,
} from './mail-requests.js';
import type { Pause, Place, Turn } from './outbox-keeper.js';
import { decodeReceipt, encodeReceipt, type Receipt } from './receipt-format.js';
import type { Recorder, StoredItem } from './recorder.js';

/** An offer ends with this many messages, or bytes. The timers for all their refusals fit into one entry. */
const MESSAGES_MAX = 64;
const BYTES_MAX = 32 * 1_024;
/** The receipts that one entry drops. */
const RECEIPTS_MAX = 256;

interface CourierParts {
  readonly node: ClusterNode;
  readonly router: MailRouter;
  readonly recorder: Recorder;
  readonly proposerFor: (group: number) => Proposer;
}

/**
 * Runs each message once. The entry with its changes also writes a receipt, which stays until the sender has recorded
 * the delivery. An offer may arrive later still. So the receiver looks for a receipt first, and then fetches the
 * message from the sender: if it had run, one of the two would show it. That needs no clock.
 */
export class Courier {
  readonly #parts: CourierParts;
  readonly #offer: (offer: Offer) => Promise<Delivery>;
  readonly #fetch: (fetch: Fetch) => Promise<readonly (Uint8Array | undefined)[]>;
  /** The pairs of sender and receiver for which this member is delivering. */
  readonly #delivering = new Set<string>();

  constructor(parts: CourierParts) {
    this.#parts = parts;
    this.#offer = parts.router.connect(OFFER_MESSAGES, (offer) => this.#receive(offer));
    this.#fetch = parts.router.connect(FETCH_MESSAGES, (fetch) => this.#read(fetch));
  }

  /** Offers the first messages of a lane, and records those that have run. */
  async send(turn: Turn): Promise<Pause | undefined> {
    const { to, items } = firstMessages(turn);
    const messages = items.map(({ suffix, item }) => ({ id: item.id, suffix }));
    const { refusals, wait } = await this.#offer({ to: utf8Encode(to), from: turn.address.key, messages });
    const endings = refusals.map((error, at) => ({ ...(items[at] as StoredItem), error }));
    if (endings.length === 0) return { reason: `a receiver of ${shown(items[0]?.item.to?.machine)} waits: ${wait}` };
    await this.#parts.recorder.end(turn, endings);
    return undefined;
  }

  async #read({ to, suffixes }: Fetch): Promise<readonly (Uint8Array | undefined)[]> {
    const { node, router } = this.#parts;
    const group = router.groupOf(to);
    await node.readIndex(group);
    const { store, address } = router.placeOf(group, to);
    return suffixes.map((suffix) =>
      suffix.startsWith(OUTBOX_PREFIX) ? store.latest(keyWithSuffix(address.stored, suffix))?.value : undefined,
    );
  }

  async #receive(offer: Offer): Promise<Delivery> {
    const pair = toOneByteString(offer.from) + toOneByteString(offer.to);
    if (this.#delivering.has(pair)) throw notReady('an earlier delivery has not ended');
    this.#delivering.add(pair);
    try {
      return await this.#deliver(this.#parts.router.groupOf(offer.to), offer);
    } finally {
      this.#delivering.delete(pair);
    }
  }

  async #deliver(group: number, offer: Offer): Promise<Delivery> {
    const first = await this.#examine(group, offer);
    if (first.receipts.length > 0) return { refusals: first.receipts.map(({ refusal }) => refusal), wait: undefined };
    let { term } = first;
    const examineAgain = async (): Promise<void> => {
      const again = await this.#examine(group, offer);
      if (again.receipts.length > 0) throw notReady('another leader has delivered the messages');
      ({ term } = again);
    };
    const isSameTerm = (): boolean => this.#ledTerm(group) === term;
    // What was examined holds only while no other member has led the group.
    function* beforeLog(): Steps {
      while (!isSameTerm()) yield examineAgain();
    }
    const { refusals, wait } = await this.#parts.proposerFor(group).deliver(first.place, first.messages, beforeLog);
    return { refusals, wait: wait?.reason };
  }

  /** Finds the receipts of the first messages. If there are none, it fetches the messages, which have then never run. */
  async #examine(
    group: number,
    { to, from, messages: offered }: Offer,
  ): Promise<{ term: number; place: Place; receipts: Receipt[]; messages: Message[] }> {
    const { node, router } = this.#parts;
    const term = this.#ledTerm(group);
    await node.readIndex(group);
    const place = router.placeOf(group, to);
    const receipts = offered
      .flatMap(({ id }) => place.store.latest(keyWithSuffix(place.address.stored, RECEIPT_PREFIX + id))?.value ?? [])
      .map(decodeReceipt);
    const fetched =
      receipts.length > 0 ? [] : await this.#fetch({ to: from, suffixes: offered.map(({ suffix }) => suffix) });
    const { machine, userKey: key } = addressOf(from);
    const messages = fetched.map((bytes, at): Message => {
      if (bytes === undefined) throw notReady('the sender has recorded the message already');
      const { id, name, args = [] } = decodeOutboxItem(bytes);
      const { suffix } = offered[at] as Offer['messages'][number];
      return {
        call: callOf(name, args),
        sender: { machine, key },
        receipt: (refusal) => ({ suffix: RECEIPT_PREFIX + id, value: encodeReceipt({ from, suffix, refusal }) }),
      };
    });
    return { term, place, receipts, messages };
  }

  /** @throws {FlotillaError} NotLeader */
  #ledTerm(group: number): number {
    const { role, term, leader } = this.#parts.node.groupStatus(group);
    if (role === 'leader') return term;
    const message = `this member does not lead group ${group}`;
    throw new FlotillaError('NotLeader', { message, details: { group, ...(leader !== undefined && { leader }) } });
  }

  /** Drops the receipts of an instance whose messages have left their outboxes. */
  async dropReceipts(turn: Turn): Promise<undefined> {
    const { group, store, address, lane, signal } = turn;
    const prefix = keyWithSuffix(address.stored, RECEIPT_PREFIX);
    const keys = [...lane.keys];
    for (let at = 0; at < keys.length && !signal.aborted; at += RECEIPTS_MAX) {
      const receipts = keys.slice(at, at + RECEIPTS_MAX).map((key) => ({
        ...decodeReceipt(store.latest(key)?.value as Uint8Array),
        own: RECEIPT_PREFIX + key.slice(prefix.length),
      }));
      const bySender = Map.groupBy(receipts, ({ from }) => toOneByteString(from)).values();
      const spent = await Promise.all(
        Array.from(bySender, async (each) => {
          const fetch = { to: (each[0] as Receipt).from, suffixes: each.map(({ suffix }) => suffix) };
          // A sender that cannot be reached keeps only its own receipts here.
          const left = await this.#fetch(fetch).catch(() => undefined);
          return each.filter((_, place) => left !== undefined && left[place] === undefined).map(({ own }) => own);
        }),
      );
      const suffixes = spent.flat();
      if (suffixes.length > 0)
        await this.#parts.proposerFor(group).edit(turn, ({ deletes }) => deletes.push(...suffixes));
    }
    return undefined;
  }
}

/** The first messages of a lane that have the same receiver, with the key of its head. */
function firstMessages({ store, address, lane }: Turn): { readonly to: string; readonly items: readonly StoredItem[] } {
  const prefix = keyWithSuffix(address.stored, lane.prefix);
  const items: StoredItem[] = [];
  let [to, bytes] = ['', 0];
  for (const [key] of store.ascending(prefix, 'live')) {
    if (!key.startsWith(prefix) || items.length === MESSAGES_MAX || bytes >= BYTES_MAX) break;
    const value = store.latest(key)?.value as Uint8Array;
    const item = decodeOutboxItem(value);
    const receiver = headKeyOf(item.to?.key, item.to?.machine);
    if (receiver !== (to ||= receiver)) break;
    items.push({ suffix: lane.prefix + key.slice(prefix.length), item });
    bytes += value.length;
  }
  return { to, items };
}
