import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Connection {
  /** The answer to its newest request, until that request has ended. */
  newest: ServerResponse | undefined;
  /** What its socket had read when its last request ended. */
  bytesRead: number;
}

const closing = new WeakSet<Socket>();

/** Makes an answer say `Connection: close`. No request may have come behind it. */
export function closeAfter(response: ServerResponse): void {
  response.shouldKeepAlive = false;
  closing.add(response.req.socket);
}

/** The open connections on which requests have come, as far as a stop must know them. */
export class HttpConnections {
  readonly #bySocket = new Map<Socket, Connection>();

  /** Returns false for a request that must not run, since its connection closes before its answer (RFC 9112, 9.6). */
  begin(socket: Socket, response: ServerResponse): boolean {
    if (closing.has(socket)) return false;
    const connection = this.#bySocket.get(socket);
    if (connection !== undefined) connection.newest = response;
    else if (!socket.destroyed) {
      this.#bySocket.set(socket, { newest: response, bytesRead: 0 });
      socket.once('close', () => this.#bySocket.delete(socket));
    }
    return true;
  }

  end(socket: Socket, response: ServerResponse): void {
    const connection = this.#bySocket.get(socket);
    if (connection?.newest !== response) return;
    connection.newest = undefined;
    connection.bytesRead = socket.bytesRead;
  }

  /** Lets a connection close after this answer, unless that has begun, or pipelined requests wait behind it. */
  closeIfLast(response: ServerResponse): void {
    const { socket } = response.req;
    if (this.#bySocket.get(socket)?.newest !== response || response.headersSent) return;
    closeAfter(response);
    // Node would close both directions, and bytes that are on their way would reset the connection, with the answer.
    // So it goes on reading until the peer closes, or the stop ends (RFC 9112, 9.6).
    socket.destroySoon = () => void socket.end();
  }

  /** Whether a part of a header has come. Each is reported once, since its connection may have become a WebSocket. */
  noticeBegunRequests(): boolean {
    let hasBegun = false;
    for (const [socket, connection] of this.#bySocket) {
      if (connection.newest !== undefined || socket.bytesRead <= connection.bytesRead) continue;
      connection.bytesRead = Infinity;
      hasBegun = true;
    }
    return hasBegun;
  }
}
