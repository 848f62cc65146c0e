import { utf8Encode } from '@flotilla/bytes/internal';
import { type ClusterNode, reportEvent } from '@flotilla/cluster/internal';
import { invariant, malformedFrame, notReady, shown } from '@flotilla/errors/internal';
import type { KvGroups } from '@flotilla/kv';
import { headKeyOf, toOneByteString } from '@flotilla/protocol/internal';
import {
  callOf,
  decodeOutboxItem,
  keyWithSuffix,
  OUTBOX_PREFIX,
  RECEIPT_PREFIX,
  type Steps,
} from '@flotilla/machine-format/internal';
import { stackOf } from '../instance/failure.js';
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
import { type Pause, type StoredInstance, type Turn, valueAt } from './outbox-keeper.js';
import { KEY_BYTES } from './outgoing.js';
import type { StoredItem } from './proposed-outbox.js';
import { decodeReceipt, encodeReceipt, type Receipt } from './receipt-format.js';
import type { Recorder } from './recorder.js';
import { DROPPED } from './retry-or-drop.js';

/** An offer ends with this many messages, or bytes. The timers for all their refusals fit into one entry. */
const MESSAGES_MAX = 64;
const BYTES_MAX = 32 * 1_024;
/** The receipts that one entry drops. */
const RECEIPTS_MAX = 256;

interface CourierParts {
  readonly node: ClusterNode;
  readonly groups: KvGroups;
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

  /** Offers the first messages of a queue, and records those that have run. */
  async send(turn: Turn): Promise<Pause | undefined> {
    const { to, items } = firstMessages(turn);
    const messages = items.map(({ suffix, item }) => ({ id: item.id, suffix }));
    const isFull = this.#parts.groups.quota.exceeded(turn.group) !== undefined;
    const { refusals, wait } = await this.#offer({ to: utf8Encode(to), from: turn.address.key, messages, isFull });
    if (refusals.length > items.length)
      throw malformedFrame('a receiver has answered for messages that it was not offered');
    const endings = refusals.map((error, at) => ({ ...(items[at] as StoredItem), error }));
    if (endings.length === 0) return { reason: `a receiver of ${shown(items[0]?.item.to?.machine)} waits: ${wait}` };
    await this.#parts.recorder.delivered(turn, endings);
    return undefined;
  }

  async #read({ to, suffixes }: Fetch): Promise<readonly (Uint8Array | undefined)[]> {
    const { node, router } = this.#parts;
    const group = router.groupOf(to);
    await node.readIndex(group);
    const place = router.placeOf(group, to);
    return suffixes.map((suffix) => (suffix.startsWith(OUTBOX_PREFIX) ? valueAt(place, suffix) : undefined));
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
    const { node, router, proposerFor } = this.#parts;
    let { term } = first;
    const isSameTerm = (): boolean => router.ledTerm(group) === term;
    const dropped = leading(first.messages, ({ item }) => item.dropped === true);
    if (dropped.length > 0) {
      // Every later fetch finds them dropped. So they never run, unless another leader has fetched them before.
      await node.readIndex(group);
      if (!isSameTerm()) throw notReady('another leader may have delivered the messages');
      return { refusals: dropped.map(() => DROPPED), wait: undefined };
    }
    const messages = wantedAmong(first.messages);
    const examineAgain = async (): Promise<void> => {
      const again = await this.#examine(group, offer);
      if (wantedAmong(again.messages).length < messages.length) throw notReady('another leader has ended the messages');
      ({ term } = again);
    };
    // What was examined holds only while no other member has led the group.
    function* beforeLog(): Steps {
      while (!isSameTerm()) yield examineAgain();
    }
    const { refusals, thrown, wait } = await proposerFor(group).deliver(first.place, messages, beforeLog);
    const { machine, userKey: key = '' } = first.place.address;
    for (const [{ id, name: command, failed }, error] of thrown) {
      const handled = failed !== undefined;
      reportEvent(node, { name: 'message.refused', machine, key, command, id, handled, error: stackOf(error) });
    }
    return { refusals, wait: wait?.reason };
  }

  /**
   * Finds the receipts of the first messages. If there are none, it fetches the messages, which have then never run.
   */
  async #examine(
    group: number,
    { to, from, messages: offered, isFull = false }: Offer,
  ): Promise<{ term: number; place: StoredInstance; receipts: Receipt[]; messages: Message[] }> {
    const { node, router } = this.#parts;
    const term = router.ledTerm(group);
    await node.readIndex(group);
    const place = router.placeOf(group, to);
    const receiptOf = ({ id }: { readonly id: string }): Uint8Array | undefined => valueAt(place, RECEIPT_PREFIX + id);
    const receipts = leading(offered, (each) => receiptOf(each) !== undefined)
      .flatMap((each) => receiptOf(each) ?? [])
      .map(decodeReceipt);
    const suffixes = leading(offered, (each) => receiptOf(each) === undefined).map(({ suffix }) => suffix);
    const fetched = suffixes.length === 0 ? [] : await this.#fetch({ to: from, suffixes });
    const { machine, userKey: key } = addressOf(from);
    const messages = suffixes.map((suffix, at): Message => {
      const bytes = fetched[at];
      if (bytes === undefined) throw notReady('the sender has recorded the message already');
      const item = decodeOutboxItem(bytes);
      return {
        item,
        call: callOf(item.name, item.args ?? []),
        sender: { machine, key },
        // A sender that has room could otherwise fill this group beyond its quota, without end.
        freedBytes: isFull ? KEY_BYTES + bytes.length : 0,
        receipt: (refusal) => ({
          suffix: RECEIPT_PREFIX + item.id,
          value: encodeReceipt({ from, suffix, refusal }),
        }),
      };
    });
    return { term, place, receipts, messages };
  }

  /** Drops the receipts of an instance whose messages have left their outboxes. */
  async dropReceipts(turn: Turn): Promise<undefined> {
    const { group, store, address, queue, signal } = turn;
    const prefix = keyWithSuffix(address.stored, RECEIPT_PREFIX);
    const keys = [...queue.keys];
    for (let at = 0; at < keys.length && !signal.aborted; at += RECEIPTS_MAX) {
      const receipts = keys.slice(at, at + RECEIPTS_MAX).flatMap((key) => {
        // A client may have deleted it during the last round.
        const value = store.latest(key)?.value;
        return value === undefined ? [] : { ...decodeReceipt(value), own: RECEIPT_PREFIX + key.slice(prefix.length) };
      });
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
        await this.#parts.proposerFor(group).edit(turn, ({ changes }) => changes.deletes.push(...suffixes));
    }
    return undefined;
  }
}

/** The items before the first for which a condition does not hold. */
function leading<T>(items: readonly T[], holds: (item: T) => boolean): readonly T[] {
  const end = items.findIndex((item) => !holds(item));
  return end < 0 ? items : items.slice(0, end);
}

function wantedAmong(messages: readonly Message[]): readonly Message[] {
  return leading(messages, ({ item }) => item.dropped !== true);
}

/** The first messages of a queue that have the same receiver, with the key of its head. */
function firstMessages({ store, address, queue }: Turn): {
  readonly to: string;
  readonly items: readonly StoredItem[];
} {
  const prefix = keyWithSuffix(address.stored, queue.prefix);
  const items: StoredItem[] = [];
  let [to, bytes] = ['', 0];
  for (const [key] of store.ascending(prefix, 'live')) {
    if (!key.startsWith(prefix) || items.length === MESSAGES_MAX || bytes >= BYTES_MAX) break;
    const value = store.latest(key)?.value;
    invariant(value !== undefined, () => `the live message ${key} has no value`);
    const item = decodeOutboxItem(value);
    const receiver = headKeyOf(item.to?.key, item.to?.machine);
    if (receiver !== (to ||= receiver)) break;
    items.push({ suffix: queue.prefix + key.slice(prefix.length), item });
    bytes += value.length;
  }
  return { to, items };
}
