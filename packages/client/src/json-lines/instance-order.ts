import { limitExceeded } from '@flotilla/errors/internal';
import { decodeHead, PART_PREFIX, savePrefix, timeOfTimer, TIMER_PREFIX } from '@flotilla/machine-format/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Entry } from './line-format.js';
import { placeText } from './object-splitter.js';

/** For one state, and for all work. */
const WAITING_BYTES_MAX = 64 * 1_048_576;
/** What an entry takes in memory beside its key and its value, roughly. */
const ENTRY_BYTES = 400;
/** A timer that is due within this time may run before all work is written (ms). */
const SOON_MS = 60_000;
/** The machine, the sign of a mailbox, the instance, and the suffix. */
const INSTANCE_KEY = /^(_machine\/[^{~]*)(~?)(\{[^}]*\})(.*)/s;
const WORK_SUFFIX = /^\/(?:timer|trace|unsuccessful|waits)/;

/** A timer, an effect or a message, or a record that belongs to one. */
interface Work {
  readonly entry: Entry;
  readonly head: string;
  readonly suffix: string;
}

/**
 * Orders the keys of instances for an import, during which the members go on.
 *
 * - A head waits for the parts on the next lines. In a pause of the input, it would be read with the old parts.
 * - Work comes last. It starts as soon as it is stored, and without its head it is deleted.
 */
export class InstanceOrder {
  /** Until an entry is moved, the lines that are done are the first ones. */
  hasKeptOrder = true;
  readonly #runtime: Runtime;
  /** The last head, and what waits with it. */
  #state = { head: '', savePrefix: '', entries: [] as Entry[], bytes: 0 };
  readonly #work: Work[] = [];
  #workBytes = 0;
  /** The heads that their work may have preceded, with the bytes that had to be written before each came. */
  readonly #lateHeads = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The entries that may be written now. @throws {FlotillaError} LimitExceeded if a head comes too late */
  take(entry: Entry): Entry[] {
    const match = entry.keyspace === undefined ? INSTANCE_KEY.exec(toOneByteString(entry.key)) : null;
    const [, machine = '', mailbox = '', instance = '', suffix = ''] = match ?? [];
    const head = machine + instance;
    if (mailbox !== '' || WORK_SUFFIX.test(suffix)) {
      if (mailbox === '' && head !== this.#state.head && !this.#lateHeads.has(head)) this.#lateHeads.set(head, 0);
      return this.#takeWork({ entry, head, suffix });
    }
    if (head === this.#state.head && suffix.startsWith(PART_PREFIX)) return this.#takePart(entry, suffix);
    const ready = this.#state.entries.splice(0);
    if (head !== '' && suffix === '') this.#takeHead(entry, head);
    else ready.push(entry);
    return ready;
  }

  /** Call it at the end of the input. */
  takeWaiting(): Entry[] {
    const soonMs = this.#runtime.wallClock() + SOON_MS;
    const work = this.#work
      .splice(0)
      .map(({ entry, head, suffix }) => ({ entry, place: turnOf(suffix, soonMs) + head + suffix }))
      .sort((one, other) => Number(one.place > other.place) - Number(one.place < other.place));
    for (const head of this.#lateHeads.keys()) this.#lateHeads.set(head, this.#workBytes);
    this.#workBytes = 0;
    return [...this.#state.entries.splice(0), ...work.map(({ entry }) => entry)];
  }

  #takeHead(entry: Entry, head: string): void {
    const bytes = this.#lateHeads.get(head) ?? 0;
    if (bytes > 0) {
      const message = `${placeText(entry)}: the instance comes too long after its timers. Sort the lines by key`;
      throw limitExceeded('bytes of work that waits', WAITING_BYTES_MAX, bytes, message);
    }
    this.#lateHeads.delete(head);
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

  #takeWork(work: Work): Entry[] {
    this.hasKeptOrder = false;
    this.#work.push(work);
    this.#workBytes += bytesOf(work.entry);
    return this.#workBytes > WAITING_BYTES_MAX ? this.takeWaiting() : [];
  }
}

/**
 * What starts nothing comes first. Then come the effects of each instance with its due timers, which may cancel each
 * other. Messages follow their receipts closely, since a receipt without its message is dropped.
 */
function turnOf(suffix: string, soonMs: number): number {
  if (suffix.startsWith(TIMER_PREFIX)) return timeOfTimer(suffix.slice(TIMER_PREFIX.length)) > soonMs ? 0 : 1;
  return 1 + ['/out/effect/', '/got/', '/out/'].findIndex((prefix) => suffix.startsWith(prefix));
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
