import { limitExceeded } from '@flotilla/errors/internal';
import { decodeHead, PART_PREFIX, savePrefix } from '@flotilla/machine-format/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import type { Entry } from './line-format.js';
import { placeText } from './object-splitter.js';

/** For one state, and for all early timers. */
const WAITING_BYTES_MAX = 64 * 1_048_576;
/** What an entry takes in memory beside its key and its value, roughly. */
const ENTRY_BYTES = 700;
/** The head, and the suffix. */
const INSTANCE_KEY = /^(_machine\/[^{~]*\{[^}]*\})(.*)/s;
/** Timers, and the records of work. Without a head, a leader takes them for those of a removed instance. */
const NEEDS_HEAD = /^\/(?:timer|trace|unsuccessful|waits)/;

/**
 * Orders the keys of instances for an import, during which the members go on.
 *
 * - A head waits for the parts on the next lines. In a pause of the input, it would be read without them.
 * - Timers that do not follow their head wait for it. Others must not wait, since a command may cancel them.
 */
export class InstanceOrder {
  /** Until an entry is moved, the lines that are done are the first ones. */
  hasKeptOrder = true;
  /** The last head, and what waits with it. */
  #state = { head: '', savePrefix: '', entries: [] as Entry[], bytes: 0 };
  readonly #early = new Map<string, Entry[]>();
  #earlyBytes = 0;
  /** The heads whose timers could wait no longer, with the bytes that waited then. */
  readonly #lateHeads = new Map<string, number>();

  /** The entries that may be written now. @throws {FlotillaError} LimitExceeded if a head comes too late */
  take(entry: Entry): Entry[] {
    const match = entry.keyspace === undefined ? INSTANCE_KEY.exec(toOneByteString(entry.key)) : null;
    const [, head = '', suffix = ''] = match ?? [];
    const followsHead = head === this.#state.head;
    if (followsHead && suffix.startsWith(PART_PREFIX)) return this.#takePart(entry, suffix);
    if (!followsHead && NEEDS_HEAD.test(suffix)) return this.#takeEarly(entry, head);
    const ready = this.#takeState();
    if (head !== '' && suffix === '') this.#takeHead(entry, head);
    else ready.push(entry);
    return ready;
  }

  /** Call it at the end of the input. The heads of what still waits may have come on earlier lines. */
  takeWaiting(): Entry[] {
    const ready = [this.#takeState(), ...this.#early.values()].flat();
    for (const head of this.#early.keys()) this.#lateHeads.set(head, this.#earlyBytes);
    this.#early.clear();
    this.#earlyBytes = 0;
    return ready;
  }

  #takeState(): Entry[] {
    const { head, entries } = this.#state;
    const early = this.#early.get(head) ?? [];
    this.#early.delete(head);
    for (const entry of early) this.#earlyBytes -= bytesOf(entry);
    return [...entries.splice(0), ...early];
  }

  #takeHead(entry: Entry, head: string): void {
    const bytes = this.#lateHeads.get(head);
    if (bytes !== undefined) {
      const message = `${placeText(entry)}: the instance comes too long after its timers. Sort the lines by key`;
      throw limitExceeded('bytes of timers that wait', WAITING_BYTES_MAX, bytes, message);
    }
    this.#state = { head, savePrefix: savePrefixOf(entry), entries: [entry], bytes: 0 };
  }

  #takePart(entry: Entry, suffix: string): Entry[] {
    const state = this.#state;
    if (!suffix.startsWith(state.savePrefix)) {
      // An erasure knows a leftover by a head that is newer.
      this.hasKeptOrder = false;
      return [entry];
    }
    state.entries.push(entry);
    state.bytes += bytesOf(entry);
    return state.bytes > WAITING_BYTES_MAX ? state.entries.splice(0) : [];
  }

  #takeEarly(entry: Entry, head: string): Entry[] {
    const early = this.#early.get(head) ?? [];
    early.push(entry);
    this.#early.set(head, early);
    this.#earlyBytes += bytesOf(entry);
    this.hasKeptOrder = false;
    return this.#earlyBytes > WAITING_BYTES_MAX ? this.takeWaiting() : [];
  }
}

/**
 * Puts that overlap may overtake each other. So a batch is written in three turns: the keys that precede their heads,
 * the heads, and all else. Returns the turn of each entry.
 */
export function turnsOf(entries: readonly Entry[]): number[] {
  const laterHeads = new Set<string>();
  const turnOf = (entry: Entry): number => {
    const [, head = '', suffix] = INSTANCE_KEY.exec(toOneByteString(entry.key)) ?? [];
    if (suffix !== '') return laterHeads.has(head) ? 0 : 2;
    laterHeads.add(head);
    return 1;
  };
  return entries.toReversed().map(turnOf).reverse();
}

function savePrefixOf({ value }: Entry): string {
  try {
    return savePrefix(decodeHead(value, 0).saveId);
  } catch {
    // A damaged instance is imported as it is.
    return '';
  }
}

function bytesOf({ key, value }: Entry): number {
  return ENTRY_BYTES + key.length + value.length;
}
