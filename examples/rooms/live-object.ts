// What your object and its host expect of each other. Pages import the close codes from here.

/** The socket's last message was refused, and would be refused again. */
export const MESSAGE_REFUSED = 1008;
export const MESSAGE_TOO_LARGE = 1009;
/** `join` has thrown. The page may try again. */
export const JOIN_FAILED = 1011;
/** The object has called `peer.close`. The page must not connect again. */
export const EXPELLED = 4000;

export type Message = string | Uint8Array;

export interface Peer {
  readonly user: string;
  /** Sends the message after the next `save`. */
  send(message: Message): void;
  /** Expels the visitor. The page gets the earlier messages, and the first 123 bytes of the reason. */
  close(reason?: string): void;
}

/** Your object. It may keep fields in memory, and send messages that it never stores. */
export interface LiveObject {
  /** If it throws, the socket is closed, and neither `receive` nor `leave` is called for this peer. */
  join(peer: Peer): void | Promise<void>;
  /** Throw to refuse a message, before you change anything. The socket is closed, and `leave` comes next. */
  receive(peer: Peer, message: Message): void | Promise<void>;
  /** If it throws, the host gives up the room. */
  leave(peer: Peer): void | Promise<void>;
  /** Stores what has changed, if anything. It must reject if a newer host has opened the room. */
  save(): Promise<void>;
  /** The room has ended, so stop your timers. One last `save` follows, unless the host has given up the room. */
  end?(): void | Promise<void>;
}
