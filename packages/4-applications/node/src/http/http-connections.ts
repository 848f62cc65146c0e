import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Connection {
  /** The answer to its newest request, until that request has ended. */
  newest: ServerResponse | undefined;
  /** Its newest request of any kind, until that has been read to its end. */
  request: IncomingMessage | undefined;
  /** What its socket had read when its last request came or ended, or at the last look. */
  bytesRead: number;
  /** When the end of its last download was passed to the kernel, in ms. */
  downloadedAt: number;
  /** The bytes of that download, and of those shortly before it. */
  downloadedBytes: number;
}

/** How long a reader gets for the end of its downloads, in ms. */
const READ_MS = 5_000;
/** A reader's kernel takes this much without waiting for the reader. */
const BUFFERED_BYTES = 65_536;

const closing = new WeakSet<Socket>();

/** Makes an answer say `Connection: close`. No request may have come behind it. */
export function closeAfter(response: ServerResponse): void {
  response.shouldKeepAlive = false;
  closing.add(response.req.socket);
}

/** The open connections of HTTP, as far as a stop must know them. */
export class HttpConnections {
  readonly #bySocket = new Map<Socket, Connection>();

  add(socket: Socket): void {
    this.#bySocket.set(socket, {
      newest: undefined,
      request: undefined,
      bytesRead: 0,
      downloadedAt: -Infinity,
      downloadedBytes: 0,
    });
    socket.once('close', () => this.remove(socket));
  }

  remove(socket: Socket): void {
    this.#bySocket.delete(socket);
  }

  /**
   * Notes a request whose header is complete. `noticeBytes` ignores the bytes of that header, so that a program which
   * polls the status does not delay a stop.
   */
  receive(request: IncomingMessage): void {
    const connection = this.#bySocket.get(request.socket);
    if (connection === undefined) return;
    connection.request = request;
    connection.bytesRead = request.socket.bytesRead;
    request.on('end', () => {
      if (connection.request === request) connection.request = undefined;
    });
  }

  /** Returns false for a request that must not run, since its connection closes before its answer (RFC 9112, 9.6). */
  begin(socket: Socket, response: ServerResponse): boolean {
    if (closing.has(socket)) return false;
    const connection = this.#bySocket.get(socket);
    if (connection !== undefined) connection.newest = response;
    return true;
  }

  end(socket: Socket, response: ServerResponse): void {
    const connection = this.#bySocket.get(socket);
    if (connection?.newest !== response) return;
    connection.newest = undefined;
    connection.bytesRead = socket.bytesRead;
  }

  noteDownload(socket: Socket, bytes: number, nowMs: number): void {
    const connection = this.#bySocket.get(socket);
    if (connection === undefined) return;
    if (nowMs - connection.downloadedAt >= READ_MS) connection.downloadedBytes = 0;
    connection.downloadedBytes += bytes;
    connection.downloadedAt = nowMs;
  }

  /**
   * Half-closes the connections whose downloads may still wait in the kernel. A request that met a closed socket would
   * reset the connection, with those bytes (RFC 9112, 9.6). Call it when no request runs.
   */
  endAfterDownloads(nowMs: number): void {
    for (const [socket, connection] of this.#bySocket) if (mayBeUnread(connection, nowMs)) closing.add(socket.end());
  }

  /** Whether such a connection still waits for its peer to close. */
  awaitsReader(nowMs: number): boolean {
    for (const [socket, connection] of this.#bySocket)
      if (mayBeUnread(connection, nowMs) && closing.has(socket)) return true;
    return false;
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

  /** Whether a part of a header, or of a body that nobody reads, has come since the last look. */
  noticeBytes(): boolean {
    let haveCome = false;
    for (const [{ bytesRead }, connection] of this.#bySocket) {
      if (connection.newest !== undefined || bytesRead <= connection.bytesRead) continue;
      connection.bytesRead = bytesRead;
      haveCome = true;
    }
    return haveCome;
  }

  /** Whether a body is still on its way. Many clients read their answer only when they have sent it all. */
  awaitsBody(): boolean {
    for (const { request } of this.#bySocket.values()) if (request?.complete === false) return true;
    return false;
  }
}

function mayBeUnread({ downloadedAt, downloadedBytes }: Connection, nowMs: number): boolean {
  return downloadedBytes > BUFFERED_BYTES && nowMs - downloadedAt < READ_MS;
}
