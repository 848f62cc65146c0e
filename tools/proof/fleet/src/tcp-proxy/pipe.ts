import type { Socket } from 'node:net';
import type { Direction } from './direction.js';

/** Maximum number of buffered bytes. Then the pipe stops reading, as if the buffers of a network were full. */
const HELD_BYTES_MAX = 4 * 1_048_576;
/** A slow direction delivers bytes in pieces of this size, so that they arrive steadily. */
const PACKET_BYTES = 4_096;
/**
 * A slow direction reads this far ahead, in ms. The rest waits in the system's buffers, as it does in front of a modem.
 */
const READ_AHEAD_MS = 20;

interface Piece {
  readonly bytes: Buffer;
  readonly due: number;
}

/**
 * One direction of a connection: forwards bytes from `source` to `sink` in order, as the traffic conditions of its
 * direction allow.
 */
export class Pipe {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #direction: Direction;
  readonly #reset: () => void;
  readonly #queue: Piece[] = [];
  #queuedBytes = 0;
  #lastDue = 0;
  /** When a slow direction reads again. */
  #readAt = 0;
  #timer: NodeJS.Timeout | undefined;
  #isBlocked = false;
  #lostBytes = false;
  /** The source has closed. The sink is closed as soon as the conditions allow it. */
  #ended = false;

  constructor(source: Socket, sink: Socket, direction: Direction, reset: () => void) {
    this.#source = source;
    this.#sink = sink;
    this.#direction = direction;
    this.#reset = reset;
    direction.pipes.add(this);
    source.on('data', (bytes: Buffer) => this.#take(bytes));
    source.on('close', () => {
      this.#ended = true;
      this.pump();
    });
    sink.on('drain', () => {
      this.#isBlocked = false;
      this.pump();
    });
    sink.on('close', () => this.#forget());
  }

  #take(bytes: Buffer): void {
    const { traffic, tally, random } = this.#direction;
    this.#direction.carriedBytes += bytes.length;
    const now = performance.now();
    let due = Math.max(now, this.#lastDue);
    switch (traffic.kind) {
      case 'swallowed':
        this.#lostBytes = true;
        tally.swallowedBytes += bytes.length;
        return;
      case 'slow':
        due = Math.max(now + traffic.latencyMs, due);
        for (let at = 0; at < bytes.length; at += PACKET_BYTES) {
          const packet = bytes.subarray(at, at + PACKET_BYTES);
          due += (packet.length * 1_000) / traffic.bytesPerSecond;
          this.#enqueue(packet, due);
        }
        this.#readAt = due - traffic.latencyMs - READ_AHEAD_MS;
        tally.delayedPieces++;
        return this.pump();
      case 'lossy':
        if (random.chance(traffic.resets)) {
          tally.resets++;
          this.#reset();
          return;
        }
        if (random.chance(traffic.stalls)) {
          due += traffic.stallMs;
          tally.stalls++;
        }
        break;
      case 'held':
        tally.heldBytes += bytes.length;
        break;
      case 'open':
        break;
    }
    this.#enqueue(bytes, due);
    this.pump();
  }

  #enqueue(bytes: Buffer, due: number): void {
    this.#lastDue = due;
    this.#queue.push({ bytes, due });
    this.#queuedBytes += bytes.length;
    if (this.#queuedBytes > HELD_BYTES_MAX) this.#source.pause();
  }

  /** Forwards what is due. */
  pump(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const { kind } = this.#direction.traffic;
    if (kind === 'held' || this.#isBlocked) return;
    const now = performance.now();
    for (let head = this.#queue[0]; head !== undefined && head.due <= now; head = this.#queue[0]) {
      this.#queue.shift();
      this.#queuedBytes -= head.bytes.length;
      if (kind === 'swallowed') {
        this.#lostBytes = true;
        continue;
      }
      if (!this.#sink.write(head.bytes)) {
        this.#isBlocked = true;
        break;
      }
    }
    const isAhead = this.#readAt > now;
    if (isAhead) this.#source.pause();
    else if (this.#queuedBytes <= HELD_BYTES_MAX && this.#source.isPaused()) this.#source.resume();
    const next = isAhead ? Math.min(this.#readAt, this.#queue[0]?.due ?? Infinity) : this.#queue[0]?.due;
    if (next !== undefined) this.#timer = setTimeout(() => this.pump(), Math.max(1, next - now));
    // The end of a connection travels after its bytes and under the same conditions.
    if (this.#ended && this.#queue.length === 0 && kind !== 'swallowed') this.#sink.destroy();
  }

  /** Called when the traffic conditions of the direction have changed. */
  changed(): void {
    if (this.#lostBytes && this.#direction.traffic.kind !== 'swallowed') this.#reset();
    else this.pump();
  }

  #forget(): void {
    clearTimeout(this.#timer);
    this.#queue.length = 0;
    this.#direction.pipes.delete(this);
  }
}
