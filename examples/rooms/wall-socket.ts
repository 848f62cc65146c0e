// The page's socket to the wall. It connects again after any failure, and resends the notes that were not confirmed.
import type { FromWall, ToWall } from './wall.ts';

const PING_EVERY_MS = 5_000;
const REDIAL_MS = 500;
const UNCONFIRMED_MAX = 100;

export class WallSocket {
  readonly #urls: readonly string[];
  readonly #onMessage: (message: FromWall) => void;
  readonly #unconfirmed = new Map<string, ToWall>();
  #socket: WebSocket;

  /** @param urls One for each member. Behind a load balancer, one URL is enough. */
  constructor(urls: readonly string[], onMessage: (message: FromWall) => void) {
    this.#urls = urls;
    this.#onMessage = onMessage;
    this.#socket = this.#dial(0);
  }

  /** Returns false, and sends nothing, if too many notes wait for the host. */
  post(text: string): boolean {
    if (this.#unconfirmed.size >= UNCONFIRMED_MAX) return false;
    const note = { kind: 'note', id: crypto.randomUUID(), text } as const;
    this.#unconfirmed.set(note.id, note);
    this.send(note);
    return true;
  }

  /** The message is lost if the socket is not open. */
  send(message: ToWall): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message));
  }

  #dial(turn: number): WebSocket {
    const socket = new WebSocket(this.#urls[turn % this.#urls.length] ?? '');
    let hasHeard = true;
    const redial = (): void => {
      clearInterval(timer);
      socket.onclose = socket.onmessage = null;
      socket.close();
      setTimeout(() => (this.#socket = this.#dial(turn + 1)), REDIAL_MS);
    };
    // The page's own member may be frozen, and a page cannot send the pings of WebSocket.
    const timer = setInterval(() => {
      if (!hasHeard) return redial();
      hasHeard = false;
      this.send({ kind: 'ping' });
    }, PING_EVERY_MS);
    socket.onclose = redial;
    socket.onmessage = ({ data }: MessageEvent<string>) => {
      hasHeard = true;
      const message = JSON.parse(data) as FromWall;
      if ('notes' in message) for (const { id } of message.notes) this.#unconfirmed.delete(id);
      if (message.kind === 'all') for (const note of this.#unconfirmed.values()) this.send(note);
      this.#onMessage(message);
    };
    return socket;
  }
}
