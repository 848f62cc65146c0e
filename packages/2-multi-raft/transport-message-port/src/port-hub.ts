import type { Runtime, Timer } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { type ControlMessage, controlMessage } from './control-message.js';
import { newPortPair, type PortLike, type PortMessage } from './port.js';

/** The connection of one context to a hub. */
export interface HubLink {
  /**
   * The context's end. Send it to the context (`worker.postMessage({ port }, [port])`) and pass it to `hubRendezvous`
   * there.
   */
  readonly port: PortLike;
  /**
   * Call this if the context is gone or about to be terminated. Its names become free immediately. Can be called again.
   */
  close(): void;
}

/**
 * The holder of a name counts as gone if it does not answer within this time (ms). Hidden pages still answer in time.
 */
const PING_TIMEOUT_MS = 2_000;

/**
 * Connects contexts of one browser, or threads of one process, by name: it passes a port from the dialler to the
 * listener. The data then flows directly between them. A page can have a hub for its workers and iframes; in a
 * SharedWorker, a hub serves all tabs of an origin.
 */
export class PortHub {
  readonly #runtime: Runtime;
  readonly #names = new Map<string, LinkSide>();
  readonly #links = new Set<LinkSide>();
  #attached = 0;

  constructor(options: { readonly runtime?: Runtime } = {}) {
    this.#runtime = options.runtime ?? systemRuntime;
  }

  /** Creates a link for another context. Listeners see its name (default `link-<number>`) when it dials. */
  link(name?: string): HubLink {
    const [ours, theirs] = newPortPair();
    const side = this.attach(ours, name);
    return { port: theirs, close: () => side.close() };
  }

  /** Adds a context that already has the other end of this port, such as a tab connected to a SharedWorker. */
  attach(port: PortLike, name?: string): { close(): void } {
    const side: LinkSide = new LinkSide(
      name ?? `link-${++this.#attached}`,
      port,
      (message) => this.#receive(side, message),
      () => this.#gone(side),
    );
    this.#links.add(side);
    return side;
  }

  /** Names with a listener, sorted. */
  get names(): readonly string[] {
    return [...this.#names.keys()].sort((a, b) => (a < b ? -1 : 1));
  }

  /** Closes all links. */
  close(): void {
    for (const side of this.#links) side.close();
  }

  #receive(side: LinkSide, message: ControlMessage): void {
    switch (message.kind) {
      case 'listen':
        return this.#listen(side, message.id, message.name);
      case 'unlisten':
        if (this.#names.get(message.name) === side) this.#names.delete(message.name);
        return;
      case 'connect': {
        const holder = this.#names.get(message.name);
        holder?.post({ kind: 'dialled', name: message.name, from: side.name, port: message.port }, [message.port]);
        if (holder === undefined) message.port.close();
        return side.post({ kind: 'answer', id: message.id, done: holder !== undefined });
      }
      case 'pong':
        return side.answered();
      default:
        return;
    }
  }

  /** A name can be taken over if its holder is gone. Not every runtime reports a terminated worker. */
  #listen(side: LinkSide, id: number, name: string): void {
    const holder = this.#names.get(name);
    if (holder === undefined) {
      this.#names.set(name, side);
      return side.post({ kind: 'answer', id, done: true });
    }
    if (holder === side) return side.post({ kind: 'answer', id, done: false });
    holder.ping(this.#runtime, (alive) => {
      if (!alive) {
        holder.close();
        return this.#listen(side, id, name);
      }
      side.post({ kind: 'answer', id, done: false });
    });
  }

  #gone(side: LinkSide): void {
    this.#links.delete(side);
    for (const [name, holder] of this.#names) if (holder === side) this.#names.delete(name);
  }
}

class LinkSide {
  readonly name: string;
  readonly #port: PortLike;
  readonly #gone: () => void;
  #pings: { readonly settle: (alive: boolean) => void; readonly timer: Timer }[] = [];
  #open = true;

  constructor(name: string, port: PortLike, receive: (message: ControlMessage) => void, gone: () => void) {
    this.name = name;
    this.#port = port;
    this.#gone = gone;
    port.onmessage = ({ data }: PortMessage) => {
      const message = controlMessage(data);
      if (message !== undefined && this.#open) receive(message);
    };
    port.addEventListener?.('close', () => this.close());
  }

  post(message: ControlMessage, transfer: readonly object[] = []): void {
    if (this.#open) this.#port.postMessage(message, transfer);
  }

  ping(runtime: Runtime, settle: (alive: boolean) => void): void {
    const ping = {
      settle,
      timer: runtime.setTimer(PING_TIMEOUT_MS, () => {
        this.#pings = this.#pings.filter((each) => each !== ping);
        settle(false);
      }),
    };
    this.#pings.push(ping);
    this.post({ kind: 'ping' });
  }

  answered(): void {
    this.#notifyAll(true);
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#port.close();
    this.#gone();
    this.#notifyAll(false);
  }

  #notifyAll(alive: boolean): void {
    for (const { settle, timer } of this.#pings.splice(0)) {
      timer.cancel();
      settle(alive);
    }
  }
}
