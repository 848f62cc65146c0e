import type { FlotillaError } from '@flotilla/errors';
import type { ServerMessage, WatchMessage } from '@flotilla/protocol';

/** A message from the node about a watch. */
export type WatchReply = Exclude<ServerMessage, { kind: 'answer' }>;

/** A watch on a link. */
export interface LinkWatch {
  /** The node may forward it. */
  readonly mayRelay?: boolean;
  /** The link leads from a server's own client to that server, which forwards without announcing it. */
  readonly isOnOwnServer?: boolean;
  /** The message that starts the watch under this id. */
  begin(id: number): WatchMessage;
  /** Called for each message of this watch. `watchEnded` without a group is the last one. */
  received(message: WatchReply): void;
  /** The connection is gone or silent, or could not be made. */
  lost(error: FlotillaError): void;
}

/** The watches of a link: those that wait for the connection, and those that were sent under an id. */
export class LinkWatches {
  readonly unsent: Set<LinkWatch> = new Set();
  readonly #byId = new Map<number, LinkWatch>();
  readonly #ids = new Map<LinkWatch, number>();

  get sentCount(): number {
    return this.#byId.size;
  }

  idOf(watch: LinkWatch): number | undefined {
    return this.#ids.get(watch);
  }

  sent(watch: LinkWatch, id: number): void {
    this.unsent.delete(watch);
    this.#byId.set(id, watch);
    this.#ids.set(watch, id);
  }

  /** Returns the id under which the watch was sent, if it was. */
  delete(watch: LinkWatch): number | undefined {
    const id = this.#ids.get(watch);
    this.unsent.delete(watch);
    this.#ids.delete(watch);
    if (id !== undefined) this.#byId.delete(id);
    return id;
  }

  /** Hands a message to its watch, unless that has been deleted. */
  received(message: WatchReply): void {
    const watch = this.#byId.get(message.id);
    if (watch === undefined) return;
    if (message.kind === 'watchEnded' && message.group === undefined) this.delete(watch);
    watch.received(message);
  }

  /** Deletes the watches that were sent, and returns them by id. */
  takeSent(): Map<number, LinkWatch> {
    const sent = new Map(this.#byId);
    this.#byId.clear();
    this.#ids.clear();
    return sent;
  }

  takeAll(): LinkWatch[] {
    const all = [...this.takeSent().values(), ...this.unsent];
    this.unsent.clear();
    return all;
  }
}
