// One socket in a hosted room. It calls `join`, `receive` and `leave` one after another.
import { WebSocket } from 'ws';
import { EXPELLED, JOIN_FAILED, type LiveObject, type Message, MESSAGE_REFUSED, type Peer } from './live-object.ts';

/** A socket is dropped if more bytes wait for it, or if more of its messages wait for their turn or for a save. */
const WAITING_BYTES_MAX = 1024 * 1024;
const UNSAVED_MESSAGES_MAX = 256;
/** A page's pings wait behind a long `receive`. So that it does not hang up, it gets an empty message this often. */
const SIGN_OF_LIFE_MS = 3_000;
/** A close frame has no space for more (RFC 6455, section 5.5). */
const REASON_BYTES_MAX = 123;

/** What a visit needs of its room. */
export interface VisitedRoom {
  readonly name: string;
  readonly object: LiveObject;
  /** Runs a call of the object, and starts a save after it. `sender` is set if the call handles a message. */
  call(work: () => void | Promise<void>, sender?: Visit): Promise<void>;
  /** Runs the step once all changes so far are stored. */
  afterSave(step: () => void): void;
  giveUp(error: unknown): void;
}

export class Visit {
  /** Resolves when the object gets no further call for this visitor. */
  readonly left: Promise<void>;
  readonly #socket: WebSocket;
  readonly #room: VisitedRoom;
  readonly #peer: Peer;
  readonly #closing = new AbortController();
  /** The newest call of the object. It never rejects. */
  #turn: Promise<void>;
  #hasJoined = false;
  /** If set, even the messages that wait for their turn are left out. */
  #isRefused = false;
  #waitingBytes = 0;
  #unsavedMessages = 0;

  constructor(socket: WebSocket, user: string, room: VisitedRoom) {
    this.#socket = socket;
    this.#room = room;
    this.#peer = {
      user,
      send: (message) => this.#send(message),
      close: (reason = '') => this.#closeAfterSave(EXPELLED, reason),
    };
    const closed = new Promise((resolve) => this.#closing.signal.addEventListener('abort', resolve));
    this.left = closed.then(() => this.#turn).then(() => this.#leave());
    this.#turn = this.#join();
    socket.on('message', (data: Buffer, isBinary) => this.#enqueue(isBinary ? data : data.toString()));
    socket.on('close', () => this.#closing.abort());
  }

  /** Ends the socket at once. The messages that have arrived still get their turn. */
  drop(): void {
    this.#closing.abort();
    // A socket that is closing may not have delivered its close code yet.
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.terminate();
  }

  /** Tells the page that its message cannot be stored. */
  refuseUnstorable(): void {
    this.#isRefused = true;
    this.#socket.close(MESSAGE_REFUSED, 'The message cannot be stored.');
  }

  async #join(): Promise<void> {
    try {
      await this.#room.call(() => this.#room.object.join(this.#peer));
      this.#hasJoined = true;
    } catch (error) {
      console.error(`A socket could not join ${this.#room.name}: ${String(error)}`);
      this.#closeAfterSave(JOIN_FAILED, 'The visitor was refused.');
    }
  }

  #enqueue(message: Message): void {
    if (this.#closing.signal.aborted) return;
    if (++this.#unsavedMessages > UNSAVED_MESSAGES_MAX) return this.drop();
    this.#turn = this.#turn.then(() => this.#receive(message));
  }

  async #receive(message: Message): Promise<void> {
    const signOfLife = setInterval(() => sendOrDrop(this.#socket, ''), SIGN_OF_LIFE_MS).unref();
    try {
      await this.#room.call(() => (this.#isRefused ? undefined : this.#room.object.receive(this.#peer, message)), this);
      this.#room.afterSave(() => this.#unsavedMessages--);
    } catch {
      this.#closeAfterSave(MESSAGE_REFUSED, 'The message was refused.');
    } finally {
      clearInterval(signOfLife);
    }
  }

  async #leave(): Promise<void> {
    try {
      if (this.#hasJoined) await this.#room.call(() => this.#room.object.leave(this.#peer));
    } catch (error) {
      this.#room.giveUp(error);
    }
  }

  #send(message: Message): void {
    if (this.#closing.signal.aborted) return;
    const bytes = Buffer.byteLength(message);
    if (bytes > WAITING_BYTES_MAX) console.error(`${this.#room.name} cannot send ${bytes} bytes in one message.`);
    if ((this.#waitingBytes += bytes) > WAITING_BYTES_MAX) return this.drop();
    this.#room.afterSave(() => {
      this.#waitingBytes -= bytes;
      sendOrDrop(this.#socket, message);
    });
  }

  #closeAfterSave(code: number, reason: string): void {
    if (this.#isRefused) return;
    this.#isRefused = true;
    this.#closing.abort();
    const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES_MAX));
    this.#room.afterSave(() => this.#socket.close(code, reason.slice(0, read)));
  }
}

/** A reader that is too slow is dropped, so that it cannot fill the member's memory. */
export function sendOrDrop(socket: WebSocket, message: Message): void {
  if (socket.bufferedAmount > WAITING_BYTES_MAX) socket.terminate();
  else if (socket.readyState === WebSocket.OPEN) socket.send(message);
}
