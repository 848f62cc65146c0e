import { limitExceeded } from '@flotilla/errors/internal';
import { MAILBOX, TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { INDEX_ROOT, RESERVED_PREFIX, toOneByteString } from '@flotilla/protocol/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import type { Entry } from './line-format.js';
import { placeText } from './object-splitter.js';

const WAITING_BYTES_MAX = 64 * 1_048_576;
/** What an entry takes in memory beside its key and its value, roughly. */
const ENTRY_BYTES = 400;
/** An entry whose head was forgotten only waits longer than it must. */
const KNOWN_HEADS_MAX = 10_000;

/**
 * Holds the keys of an instance back until its head has come. A leader would take early timers for those of a removed
 * instance, and the next save of an existing instance would delete early parts. Effects and messages start as soon as
 * they are stored, and so come last.
 */
export class HeadsFirst {
  /** Until an entry waits, the lines that are done are the first ones. */
  hasKeptOrder = true;
  readonly #knownHeads = new BoundedCache<string, true>(KNOWN_HEADS_MAX);
  readonly #waiting = new Map<string, Entry[]>();
  readonly #mail: Entry[] = [];
  /** The heads whose timers could wait no longer. */
  readonly #overdueHeads = new Set<string>();
  #waitingBytes = 0;

  /** The entries that may be written now. @throws {FlotillaError} LimitExceeded if a head comes too late */
  take(entry: Entry): Entry[] {
    const key = toOneByteString(entry.key);
    const isOfMachine = entry.keyspace === undefined && key.startsWith(RESERVED_PREFIX.machine);
    const head = isOfMachine && !key.startsWith(INDEX_ROOT) ? key.slice(0, key.indexOf('}') + 1) : '';
    if (head === key) return this.#takeHead(head, entry);
    if (head === '' || this.#knownHeads.get(head) === true) return [entry];
    if (head.includes(`${MAILBOX}{`)) this.#mail.push(entry);
    else if (this.#waiting.has(head)) this.#waiting.get(head)?.push(entry);
    else this.#waiting.set(head, [entry]);
    this.hasKeptOrder = false;
    this.#waitingBytes += bytesOf(entry);
    return this.#waitingBytes > WAITING_BYTES_MAX ? this.takeWaiting() : [];
  }

  /** Call it at the end of the input. An earlier import may have brought their heads. */
  takeWaiting(): Entry[] {
    for (const [head, entries] of this.#waiting) {
      if (entries.some(({ key }) => toOneByteString(key).startsWith(head + TIMER_PREFIX))) this.#overdueHeads.add(head);
    }
    const entries = [...this.#waiting.values(), this.#mail.splice(0)].flat();
    this.#waiting.clear();
    this.#waitingBytes = 0;
    return entries;
  }

  #takeHead(head: string, entry: Entry): Entry[] {
    if (this.#overdueHeads.has(head)) {
      const message = `${placeText(entry)}: this instance comes too long after its timers. Sort the lines by key`;
      throw limitExceeded('bytes that wait for their instances', WAITING_BYTES_MAX, WAITING_BYTES_MAX + 1, message);
    }
    const waiting = this.#waiting.get(head) ?? [];
    this.#waiting.delete(head);
    this.#knownHeads.set(head, true);
    for (const each of waiting) this.#waitingBytes -= bytesOf(each);
    return [entry, ...waiting];
  }
}

function bytesOf({ key, value }: Entry): number {
  return ENTRY_BYTES + key.length + value.length;
}
