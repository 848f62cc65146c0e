import type { CloseReason, Connection, IncomingStream } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import { notReadyForSnapshots } from './link-errors.js';
import type { RequestSender } from './peer-requests.js';

/** Receives the traffic of a member's connection. */
export interface MemberConnectionHost {
  frames(node: number, frames: readonly Uint8Array[]): void;
  serve(from: RequestSender, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  snapshotStream(node: number, stream: IncomingStream): void;
  drained(node: number): void;
  closed(member: MemberConnection, reason: CloseReason): void;
}

/**
 * A connection with a node that claims to be a member. Until it is admitted, its frames are dropped, and it may only
 * send the requests of a node that has not joined.
 */
export class MemberConnection {
  readonly connection: Connection;
  readonly hello: Hello;
  #admitted = false;
  #closed = false;

  /** Attaches to the connection. */
  constructor(connection: Connection, hello: Hello, host: MemberConnectionHost) {
    this.connection = connection;
    this.hello = hello;
    const { remote } = connection;
    const node = hello.nodeId;
    connection.attach({
      frames: (frames) => {
        if (this.#admitted) host.frames(node, frames);
      },
      request: (body, signal) => host.serve({ node: this.#admitted ? node : 0, hello, remote }, body, signal),
      stream: (stream) => {
        if (this.#admitted) host.snapshotStream(node, stream);
        else stream.abort(notReadyForSnapshots());
      },
      drained: () => host.drained(node),
      closed: (reason) => {
        this.#closed = true;
        host.closed(this, reason);
      },
    });
  }

  /** The id that the node claims. */
  get node(): number {
    return this.hello.nodeId;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Starts accepting the member's messages. */
  admit(): void {
    this.#admitted = true;
  }
}
