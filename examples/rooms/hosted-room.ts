// A room on its host. No message leaves before the changes ahead of it are stored.
import type { Lock } from 'flotilla';
import { WebSocket } from 'ws';

/** A socket is dropped if more bytes wait for it, or if more of its messages wait for a save. */
const WAITING_BYTES_MAX = 1024 * 1024;
const UNSAVED_MESSAGES_MAX = 256;

export type Message = string | Uint8Array;

export interface Peer {
  readonly user: string;
  /** Sends the message after the next `save`. */
  send(message: Message): void;
}

/** Your object. It may keep fields in memory, and send messages that it never stores. */
export interface LiveObject {
  /** If `join` or `receive` throws or rejects, the peer's socket is closed. */
  join(peer: Peer): void | Promise<void>;
  receive(peer: Peer, message: Message): void | Promise<void>;
  /** If it throws or rejects, the host gives up the room. */
  leave(peer: Peer): void | Promise<void>;
  /** Stores what has changed, if anything. It must reject if a newer host has opened the room. */
  save(): Promise<void>;
}

export class HostedRoom {
  readonly #object: LiveObject;
  readonly #lock: Lock;
  readonly #onEnd: () => void;
  readonly #sockets = new Set<WebSocket>();
  /** The steps that wait for the next save. */
  readonly #waiting: (() => void)[] = [];
  #saves: Promise<void> = Promise.resolve();
  #hasEnded = false;

  constructor(object: LiveObject, lock: Lock, onEnd: () => void) {
    this.#object = object;
    this.#lock = lock;
    this.#onEnd = onEnd;
    lock.signal.addEventListener('abort', () => void this.end());
  }

  connect(socket: WebSocket, user: string): void {
    if (this.#hasEnded) return socket.terminate();
    if (socket.readyState !== WebSocket.OPEN) return this.#endIfEmpty();
    let [waitingBytes, unsavedMessages] = [0, 0];
    const send = (message: Message): void => {
      const bytes = Buffer.byteLength(message);
      if (bytes > WAITING_BYTES_MAX) console.error(`${this.#lock.name} cannot send ${bytes} bytes in one message.`);
      if ((waitingBytes += bytes) > WAITING_BYTES_MAX) return socket.terminate();
      this.#afterSave(() => {
        waitingBytes -= bytes;
        sendOrDrop(socket, message);
      });
    };
    const peer = { user, send };
    const refuse = (): void => socket.close(1008, 'The message was refused.');
    this.#sockets.add(socket);
    socket.on('message', (data: Buffer, isBinary) => {
      if (++unsavedMessages > UNSAVED_MESSAGES_MAX || this.#hasEnded) return socket.terminate();
      this.#afterSave(() => unsavedMessages--);
      attempt(() => this.#object.receive(peer, isBinary ? data : data.toString())).catch(refuse);
    });
    socket.on('close', () => {
      this.#sockets.delete(socket);
      attempt(() => this.#object.leave(peer)).catch((error: unknown) => this.#giveUp(error));
      this.#endIfEmpty();
    });
    attempt(() => this.#object.join(peer)).catch((error: unknown) => {
      console.error(`A socket could not join ${this.#lock.name}: ${String(error)}`);
      socket.terminate();
    });
  }

  /** Drops the sockets and the waiting messages, and releases the lock. Pages then connect again. */
  async end(): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#onEnd();
    for (const socket of this.#sockets) socket.terminate();
    await this.#lock.release();
  }

  #endIfEmpty(): void {
    this.#afterSave(() => void (this.#sockets.size === 0 && this.end()));
  }

  /** One save is in flight. The next save serves all steps that arrive meanwhile. */
  #afterSave(step: () => void): void {
    if (!this.#hasEnded && this.#waiting.push(step) === 1) this.#saves = this.#saves.then(() => this.#save());
  }

  async #save(): Promise<void> {
    const steps = this.#waiting.splice(0);
    if (this.#hasEnded) return;
    try {
      await this.#object.save();
      this.#lock.signal.throwIfAborted();
      for (const step of steps) step();
    } catch (error) {
      await this.#giveUp(error);
    }
  }

  #giveUp(error: unknown): Promise<void> {
    console.error(`Giving up ${this.#lock.name}: ${String(error)}`);
    return this.end();
  }
}

/** Calls a method at once, and rejects if it throws or rejects. An error that nobody handles would end the member. */
async function attempt(call: () => void | Promise<void>): Promise<void> {
  await call();
}

/** A reader that is too slow is dropped, so that it cannot fill the member's memory. */
export function sendOrDrop(socket: WebSocket, message: Message): void {
  if (socket.bufferedAmount > WAITING_BYTES_MAX) socket.terminate();
  else if (socket.readyState === WebSocket.OPEN) socket.send(message);
}
