import type { MessageChannel } from './message-socket.js';
import { STREAMS_MAX } from './pieces.js';

/**
 * The channels that the other side opens for its streams. Only as many are read at once as streams may be open. An
 * honest peer may open more before it sees that earlier streams have ended; those wait unread.
 */
export class IncomingChannels {
  readonly #read: (channel: MessageChannel) => void;
  readonly #overflow: () => void;
  readonly #held: MessageChannel[] = [];
  #reading = 0;

  /**
   * @param read Called with each channel once there is room.
   * @param overflow Called if the other side opens twice as many as allowed.
   */
  constructor(read: (channel: MessageChannel) => void, overflow: () => void) {
    this.#read = read;
    this.#overflow = overflow;
  }

  add(channel: MessageChannel): void {
    if (this.#reading < STREAMS_MAX) this.#start(channel);
    else if (this.#held.length < STREAMS_MAX) this.#held.push(channel);
    else this.#overflow();
  }

  #start(channel: MessageChannel): void {
    this.#reading++;
    this.#read(channel);
  }

  /** A stream on one of these channels has ended on both sides. */
  over(): void {
    this.#reading--;
    const next = this.#held.shift();
    if (next !== undefined) this.#start(next);
  }
}
