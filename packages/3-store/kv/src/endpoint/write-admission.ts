import { aborted, type FlotillaError, overloaded } from '@flotilla/errors/internal';
import { Heap } from '@flotilla/runtime/internal';
import type { FullNode } from './endpoint-node.js';
import type { Requester } from './pending-requests.js';

/**
 * The groups that have writes in flight share what the links carry in this time. A write that fills a window alone
 * leaves them idle for one round trip in four.
 */
const WINDOW_ROUND_TRIPS = 3;
const DISK_MS = 150;
/** A group takes this much without asking how fast its links are. */
const WINDOW_BYTES_MIN = 16 * 1024;
/** Writes up to this size do not wait for room that longer ones have taken. */
const SHORT_BYTES_MAX = 1_024;
/** The most that may wait on a node, in bytes. Further writes get Overloaded. */
const WAITING_BYTES_MAX = 64 * 1_048_576;
/**
 * The parts of a small container's memory that waiting and admitted writes may take. The quota sees a write only once
 * it is applied, and an admitted one is copied for the disk, for each follower and for the store.
 */
const WAITING_MEMORY_SHARE = 1 / 32;
const ADMITTED_MEMORY_SHARE = 1 / 128;

/** A write that is about to enter the log. */
export interface AdmittedWrite {
  readonly requester: Requester;
  readonly id: number;
  readonly group: number;
  readonly bytes: number;
}

interface WaitingWrite {
  readonly write: AdmittedWrite;
  readonly vshard: number | undefined;
  readonly proceed: (error?: FlotillaError) => void;
  readonly finishTag: number;
  slot: number;
}

class GroupWindow {
  readonly waiting = new Heap<WaitingWrite>((a, b) => a.finishTag < b.finishTag);
  /** Admitted writes without an outcome. */
  bytes = 0;
  /** The short ones among them. */
  shortBytes = 0;
  limitBytes = WINDOW_BYTES_MIN;
  /** The bytes that a write would have had admitted by now, had all that wait shared the window. */
  virtualBytes = 0;
  isAdmitting = false;
  /** The link that was slowest when the limit was last set. */
  link: ReturnType<FullNode['quorumLink']>;
}

/** The waiting writes of one connection. */
interface Writer {
  readonly byId: Map<number, WaitingWrite>;
  readonly lastByVshard: Map<number | undefined, WaitingWrite>;
}

/**
 * Keeps a group's uncommitted log as short as its links allow. Once a write is in the log, all later ones wait for it.
 * Here, short writes can still pass long ones, and a write that its client has given up costs no traffic. The writes of
 * one connection to one vShard stay in order.
 */
export class WriteAdmission {
  readonly #node: Pick<FullNode, 'quorumLink'>;
  readonly #windows = new Map<number, GroupWindow>();
  readonly #writers = new Map<Requester, Writer>();
  readonly #waitingBytesMax: number;
  readonly #admittedBytesMax: number;
  #admittedBytes = 0;
  #waitingBytes = 0;

  /** @param memoryBytes The memory of the container or computer, if it is known. */
  constructor(node: Pick<FullNode, 'quorumLink'>, memoryBytes: number = Infinity) {
    this.#node = node;
    this.#waitingBytesMax = Math.min(WAITING_BYTES_MAX, Math.floor(memoryBytes * WAITING_MEMORY_SHARE));
    this.#admittedBytesMax = memoryBytes * ADMITTED_MEMORY_SHARE;
  }

  /** The bytes of this node's admitted writes that have no outcome yet. */
  get admittedBytes(): number {
    return this.#admittedBytes;
  }

  /**
   * How long the links of a group that has just admitted a write may need for all admitted writes of this node, in ms.
   */
  backlogMs(group: number): number {
    if (this.#admittedBytes <= WINDOW_BYTES_MIN) return 0;
    const link = ((this.#windows.get(group) as GroupWindow).link ??= this.#node.quorumLink(group));
    return link === undefined ? 0 : (this.#admittedBytes * 1_000) / link.bytesPerSecond;
  }

  /** Admits a write if its group has room; `ended` must then follow. Otherwise pass it to `hold`. */
  admit({ group, bytes }: AdmittedWrite): boolean {
    let window = this.#windows.get(group);
    if (window === undefined) this.#windows.set(group, (window = new GroupWindow()));
    if (window.waiting.size > 0 || !this.#hasRoom(group, window)) return false;
    this.#count(window, bytes);
    return true;
  }

  #hasRoom(group: number, window: GroupWindow): boolean {
    // A group without admitted writes must take one, since only their end wakes those that wait.
    if (window.bytes > 0 && this.#admittedBytes >= this.#admittedBytesMax) return false;
    if (window.bytes < window.limitBytes) return true;
    const link = (window.link = this.#node.quorumLink(group));
    // Without a quorum, the leader steps down soon and fails what it has admitted.
    if (link === undefined) return true;
    const windowMs = WINDOW_ROUND_TRIPS * link.roundTripMs + DISK_MS;
    const bytesPerMs = link.bytesPerSecond / 1_000 / this.#windows.size;
    window.limitBytes = Math.max(bytesPerMs * windowMs, WINDOW_BYTES_MIN);
    return window.bytes < window.limitBytes;
  }

  #count(window: GroupWindow, bytes: number): void {
    window.bytes += bytes;
    if (Math.abs(bytes) <= SHORT_BYTES_MAX) window.shortBytes += bytes;
    this.#admittedBytes += bytes;
  }

  /** @param proceed Called once: without an error when the write is admitted, and `ended` must then follow */
  hold(write: AdmittedWrite, vshard: number | undefined, proceed: WaitingWrite['proceed']): void {
    const window = this.#windows.get(write.group) as GroupWindow;
    const writer: Writer = this.#writers.get(write.requester) ?? { byId: new Map(), lastByVshard: new Map() };
    if (write.bytes <= SHORT_BYTES_MAX && window.shortBytes < window.limitBytes && !writer.lastByVshard.has(vshard)) {
      this.#count(window, write.bytes);
      return proceed();
    }
    if (this.#waitingBytes + write.bytes > this.#waitingBytesMax) {
      return proceed(overloaded('bytes of writes that wait for the links between servers', this.#waitingBytesMax));
    }
    const startTag = Math.max(window.virtualBytes, writer.lastByVshard.get(vshard)?.finishTag ?? 0);
    const waiting: WaitingWrite = { write, vshard, proceed, finishTag: startTag + write.bytes, slot: -1 };
    this.#writers.set(write.requester, writer);
    writer.byId.set(write.id, waiting);
    writer.lastByVshard.set(vshard, waiting);
    window.waiting.push(waiting);
    this.#waitingBytes += write.bytes;
  }

  /** Fails a write if it still waits. */
  cancel(requester: Requester, id: number): void {
    const waiting = this.#writers.get(requester)?.byId.get(id);
    if (waiting === undefined) return;
    this.#remove(waiting);
    waiting.proceed(aborted('the write was cancelled', { outcome: 'definite' }));
  }

  /** An admitted write has an outcome. */
  ended({ group, bytes }: AdmittedWrite): void {
    const window = this.#windows.get(group) as GroupWindow;
    this.#count(window, -bytes);
    // The link's rate may have changed. Short writes are too many to ask again after each.
    if (bytes > SHORT_BYTES_MAX) window.limitBytes = WINDOW_BYTES_MIN;
    // A write that is refused at once ends inside the loop below.
    if (window.isAdmitting) return;
    window.isAdmitting = true;
    for (let next = window.waiting.peek(); next && this.#hasRoom(group, window); next = window.waiting.peek()) {
      window.virtualBytes += next.write.bytes / window.waiting.size;
      this.#count(window, next.write.bytes);
      this.#remove(next);
      next.proceed();
    }
    window.isAdmitting = false;
    if (window.bytes === 0) this.#windows.delete(group);
  }

  #remove(waiting: WaitingWrite): void {
    const { requester, id, group, bytes } = waiting.write;
    this.#windows.get(group)?.waiting.remove(waiting);
    this.#waitingBytes -= bytes;
    const writer = this.#writers.get(requester);
    writer?.byId.delete(id);
    if (writer?.lastByVshard.get(waiting.vshard) === waiting) writer.lastByVshard.delete(waiting.vshard);
    if (writer?.byId.size === 0) this.#writers.delete(requester);
  }
}
