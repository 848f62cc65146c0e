// The page's socket to the wall. It connects again after any failure, and resends the note that was not confirmed.
import { EXPELLED, MESSAGE_REFUSED, MESSAGE_TOO_LARGE } from './live-object.ts';
import type { FromWall, ToWall } from './wall-messages.ts';

const PING_EVERY_MS = 5_000;
/** A new host is there within `QUICK_REDIALS` attempts. After those, the page is probably offline or refused. */
const QUICK_REDIALS = 20;
const QUICK_REDIAL_MS = 500;
const SLOW_REDIAL_MS = 3_000;
const UNCONFIRMED_MAX = 100;

export interface WallListeners {
  /** `isConnected` or `unconfirmed` has changed. */
  onChange?(): void;
  /** The note was not stored, and is not sent again. */
  onRefused?(text: string): void;
  /** The socket stays closed. */
  onExpelled?(reason: string): void;
}

export class WallSocket {
  readonly #urls: readonly string[];
  readonly #onMessage: (message: FromWall) => void;
  readonly #listeners: WallListeners;
  /** Only the first note is in flight, so that the page knows which note a refusal means. */
  #unconfirmed: Extract<ToWall, { kind: 'note' }>[] = [];
  #socket: WebSocket;
  #isConnected = false;
  #failedDials = 0;

  /** @param urls One for each member. Behind a load balancer, one URL is enough. */
  constructor(urls: readonly string[], onMessage: (message: FromWall) => void, listeners: WallListeners = {}) {
    this.#urls = urls;
    this.#onMessage = onMessage;
    this.#listeners = listeners;
    this.#socket = this.#dial(0);
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** The notes that a reload would lose. */
  get unconfirmed(): string[] {
    return this.#unconfirmed.map(({ text }) => text);
  }

  /** Returns false, and sends nothing, if too many notes wait for the host. */
  post(text: string): boolean {
    if (this.#unconfirmed.length >= UNCONFIRMED_MAX) return false;
    if (this.#unconfirmed.push({ kind: 'note', id: crypto.randomUUID(), text }) === 1) this.#sendFirstNote();
    this.#listeners.onChange?.();
    return true;
  }

  /** The message is lost if the socket is not open. */
  send(message: ToWall): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message));
  }

  #sendFirstNote(): void {
    const [note] = this.#unconfirmed;
    if (note !== undefined && this.#isConnected) this.send(note);
  }

  #dial(turn: number): WebSocket {
    const socket = new WebSocket(this.#urls[turn % this.#urls.length] ?? '');
    let hasHeard = true;
    const hangUp = ({ code, reason }: { code?: number; reason?: string }): void => {
      clearInterval(timer);
      socket.onclose = socket.onmessage = null;
      socket.close();
      const isRefusal = this.#isConnected && (code === MESSAGE_REFUSED || code === MESSAGE_TOO_LARGE);
      const refused = isRefusal ? this.#unconfirmed.shift() : undefined;
      this.#isConnected = false;
      if (refused !== undefined) this.#listeners.onRefused?.(refused.text);
      this.#listeners.onChange?.();
      if (code === EXPELLED) return this.#listeners.onExpelled?.(reason ?? '');
      const pauseMs = ++this.#failedDials > QUICK_REDIALS ? SLOW_REDIAL_MS : QUICK_REDIAL_MS;
      setTimeout(() => (this.#socket = this.#dial(turn + 1)), pauseMs);
    };
    // The page's own member may be frozen, and a page cannot send the pings of WebSocket.
    const timer = setInterval(() => {
      if (!hasHeard) return hangUp({});
      hasHeard = false;
      this.send({ kind: 'ping' });
    }, PING_EVERY_MS);
    socket.onclose = hangUp;
    socket.onmessage = ({ data }: MessageEvent<string>) => {
      hasHeard = true;
      if (data === '') return;
      const message = JSON.parse(data) as FromWall;
      this.#onMessage(message);
      if ('notes' in message) this.#confirm(message);
    };
    return socket;
  }

  #confirm({ kind, notes }: Extract<FromWall, { notes: unknown }>): void {
    const [inFlight] = this.#unconfirmed;
    this.#unconfirmed = this.#unconfirmed.filter(({ id }) => !notes.some((note) => note.id === id));
    this.#isConnected = true;
    this.#failedDials = 0;
    if (kind === 'all' || inFlight !== this.#unconfirmed[0]) this.#sendFirstNote();
    this.#listeners.onChange?.();
  }
}
