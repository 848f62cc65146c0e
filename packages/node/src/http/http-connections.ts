import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Connection {
  /** The answer to its newest request, until that request has ended. */
  newest: ServerResponse | undefined;
  /** What its socket had read when its last request ended. */
  bytesRead: number;
  /** Whether one of its answers says `Connection: close`. */
  isClosing: boolean;
}

/** The open connections on which requests have come, as far as a stop must know them. */
export class HttpConnections {
  readonly #bySocket = new Map<Socket, Connection>();

  /** Returns false for a request that must not run, since its connection closes before its answer (RFC 9112, 9.6). */
  begin(socket: Socket, response: ServerResponse): boolean {
    const connection = this.#bySocket.get(socket);
    if (connection?.isClosing === true) return false;
    if (connection !== undefined) connection.newest = response;
    else if (!socket.destroyed) {
      this.#bySocket.set(socket, { newest: response, bytesRead: 0, isClosing: false });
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
  closeAfter(response: ServerResponse): void {
    const connection = this.#bySocket.get(response.req.socket);
    if (connection?.newest !== response || response.headersSent) return;
    response.shouldKeepAlive = false;
    connection.isClosing = true;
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
