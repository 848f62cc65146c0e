import { CONTROL_STREAM } from '../framing/stream-frames.js';
import { type ControlFrame, encodeControlFrame } from '../framing/control-frames.js';
import { concatBytes, encodeVarint } from '../http3/varint.js';
import type { NativeStream } from '../native/native-session.js';

/**
 * Sends frames on the control stream, one write at a time. The queue is limited by the number of streams even if the
 * peer does not read: only the newest credit, ping answer etc. is kept, and frames about ended streams are removed.
 */
export class ControlChannel {
  readonly #native: NativeStream;
  readonly #onFailure: (error: unknown) => void;
  /** By subject; a newer frame replaces an older one. */
  readonly #waiting = new Map<string, ControlFrame>();
  #begun: boolean;
  #sending = false;

  /** @param begun - Whether the peer opened the stream, so that this side need not identify it */
  constructor(native: NativeStream, begun: boolean, onFailure: (error: unknown) => void) {
    this.#native = native;
    this.#begun = begun;
    this.#onFailure = onFailure;
  }

  /** Queues a frame. Replaces an older one with the same subject that was not sent yet. */
  send(frame: ControlFrame): void {
    this.#waiting.set(subjectOf(frame), frame);
    if (this.#sending) return;
    this.#sending = true;
    void this.#flush();
  }

  /** The peer's half of a stream has ended: removes frames about it. */
  forget(id: number): void {
    if (this.#waiting.size === 0) return;
    for (const type of ['credit', 'stop'] as const) this.#waiting.delete(`${type} ${id}`);
  }

  async #flush(): Promise<void> {
    try {
      // Wait for the end of the turn, so that its frames are sent together.
      await Promise.resolve();
      while (this.#waiting.size > 0) {
        const frames = [...this.#waiting.values()].map(encodeControlFrame);
        this.#waiting.clear();
        const prefix = this.#begun ? [] : [encodeVarint(CONTROL_STREAM)];
        this.#begun = true;
        await this.#native.write(concatBytes(...prefix, ...frames), false);
      }
    } catch (error) {
      this.#onFailure(error);
    } finally {
      this.#sending = false;
    }
  }
}

function subjectOf(frame: ControlFrame): string {
  switch (frame.type) {
    case 'credit':
    case 'stop':
      return `${frame.type} ${frame.id}`;
    case 'max-streams':
      return `${frame.type} ${frame.direction}`;
    default:
      return frame.type;
  }
}
