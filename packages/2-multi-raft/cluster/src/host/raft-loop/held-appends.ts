import { createMessage, type Message, ProgressState } from '@flotilla/raft-core';
import { FrameScheduler } from '@flotilla/transport/internal';
import type { Group } from '../group/group.js';
import type { PeerNetwork } from '../peers/peer-network.js';

/** The approximate size of an append without entries, and of an entry without its data. */
const APPEND_BYTES = 24;
const ENTRY_BYTES = 4;
/** A longer probe is sent without its entries. */
const PROBE_BYTES_MAX = 1_024;

/** An append that waits. Its entries are those of the log, so it costs little memory. */
interface HeldAppend {
  message: Message;
}

/**
 * The appends for one peer that wait for room on its link. Groups share the link fairly, and the appends of a group
 * keep their order. The core's window limits how many there are.
 */
export class HeldAppends {
  readonly #scheduler: FrameScheduler;
  readonly #encode: (group: Group, message: Message) => Uint8Array | undefined;
  /** By group: its last held append, if that has no entries. */
  readonly #lastEmpty = new Map<Group, HeldAppend>();

  /** @param encode Makes a frame of one message; undefined if it is too long. */
  constructor(node: number, peers: PeerNetwork, encode: (group: Group, message: Message) => Uint8Array | undefined) {
    this.#encode = encode;
    this.#scheduler = new FrameScheduler({
      sendFrame: (frame, priority) => peers.send(node, frame, priority),
      get flow() {
        return peers.flowOf(node);
      },
    });
  }

  get bytes(): number {
    return this.#scheduler.heldBytes;
  }

  /** Returns the append for this turn's batch, or holds it and returns undefined. */
  admit(group: Group, append: Message): Message | undefined {
    let [message, bytes] = [append, sizeOf(append)];
    // The core repeats a probe at each heartbeat until it is answered. The entries follow the answer, once.
    if (bytes > PROBE_BYTES_MAX && group.raw.progress(append.to)?.state === ProgressState.Probe) {
      [message, bytes] = [createMessage({ ...append, entries: [] }), APPEND_BYTES];
    }
    if (this.#scheduler.admit(bytes)) return message;
    this.#hold(group, message, bytes);
    return undefined;
  }

  #hold(group: Group, message: Message, bytes: number): void {
    const isEmpty = message.entries.length === 0;
    // Each heartbeat response brings another empty append, which replaces the one before.
    const last = isEmpty ? this.#lastEmpty.get(group) : undefined;
    if (last !== undefined) return void (last.message = message);
    const held: HeldAppend = { message };
    if (isEmpty) this.#lastEmpty.set(group, held);
    else this.#lastEmpty.delete(group);
    this.#scheduler.hold(group.id, bytes, () => {
      if (this.#lastEmpty.get(group) === held) this.#lastEmpty.delete(group);
      return group.isLeader && group.raw.term === held.message.term ? this.#encode(group, held.message) : undefined;
    });
  }

  /** Sends as much as the link has room for. Call it after the turn's batch was sent. */
  release(): void {
    this.#scheduler.drained();
    this.#scheduler.flush(undefined);
  }
}

function sizeOf({ entries }: Message): number {
  let bytes = APPEND_BYTES;
  for (const { data } of entries) bytes += ENTRY_BYTES + data.length;
  return bytes;
}
