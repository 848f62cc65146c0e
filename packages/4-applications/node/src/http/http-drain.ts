import type { Server, ServerResponse } from 'node:http';
import { type Socket, Server as TcpServer } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { delay, type Runtime } from '@flotilla/runtime';
import { discardBody } from '@flotilla/transport-ws/internal';
import { HttpConnections } from './http-connections.js';

/** A request may wait for a lock during this share of the grace. */
const WAIT_SHARE = 0.5;
/** A call may time out at the very end of the grace. Its answer gets this much longer, in ms. */
const ANSWER_MS = 1_000;
/** Idle connections stay open until none was used for this long, since a proxy may be about to use one (ms). */
const QUIET_MS = 500;
/** The body of a refused request may pause for this long, as with nginx's `lingering_timeout` (ms). */
const LINGER_MS = 5_000;
const POLL_MS = 20;
/** A turn of the event loop that is shorter has done no other work, in ms. */
const IDLE_TURN_MS = 0.2;
/** So many such turns in a row show that the sockets are empty. Deno polls them every 61 turns (tokio's interval). */
const IDLE_TURNS = 'Deno' in globalThis ? 80 : 1;
/** How long a server looks for such turns before it closes its listeners or connections anyway, in ms. */
const BACKLOG_MS = 1_000;
/** After a longer turn (ms) that time starts again, since requests may have piled up. */
const STALL_MS = 100;
/** So that a server whose turns are all that long still stops. */
const STALLS_MAX = 3;

/** A request that has not been answered in full. */
export interface RunningRequest {
  readonly response: ServerResponse;
  /** The size of the file that it answers with: 0 without one, and Infinity if that is not known. */
  readonly fileBytes: number;
  /** Ends its stream of events, if it has one. */
  endStream(): void;
  /** Makes it fail, if it waits for a lock. */
  endWait(): void;
}

/**
 * Stops HTTP so that callers behind a proxy notice nothing. A proxy takes a refused connection to the next server. It
 * cannot do that with a request that it has sent, so each of those must get its answer.
 */
export class HttpDrain {
  readonly #runtime: Runtime;
  readonly #servers: Server[] = [];
  readonly #connections = new HttpConnections();
  readonly #running = new Set<RunningRequest>();
  /** When the last connection was accepted, the last request ended, or bytes were last noticed. */
  #usedAt = -Infinity;
  #stoppedListening: Promise<void> | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The number of running requests, streams included. */
  get running(): number {
    return this.#running.size;
  }

  adopt(server: Server): void {
    this.#servers.push(server);
    server.on('connection', () => (this.#usedAt = this.#runtime.now()));
    server.on(server instanceof TlsServer ? 'secureConnection' : 'connection', (socket: Socket) =>
      this.#connections.add(socket),
    );
    server.on('request', (request) => this.#connections.receive(request));
  }

  /** The stop does not wait for this connection, which has become a WebSocket. */
  release(socket: Socket): void {
    this.#connections.remove(socket);
  }

  /** Runs a request. The stop waits for it. */
  async run(request: RunningRequest, serve: () => Promise<void>): Promise<void> {
    const { response } = request;
    const { socket } = response.req;
    // A connection that closes with unread bytes is reset, and the answer before them could be lost.
    if (!this.#connections.begin(socket, response)) return discardBody(response.req);
    this.#running.add(request);
    try {
      if (this.#stoppedListening !== undefined) {
        // New work would keep the event loop from becoming idle.
        await this.#stoppedListening;
        this.#connections.closeIfLast(response);
      }
      await serve();
    } finally {
      this.#connections.end(socket, response);
      this.#running.delete(request);
      this.#usedAt = this.#runtime.now();
      if (request.fileBytes > 0) this.#connections.noteDownload(socket, request.fileBytes, this.#usedAt);
    }
  }

  /** Stops listening, ends streams, finishes requests, and closes their connections. Resolves to the number cut off. */
  async drain(graceMs: number): Promise<number> {
    const runtime = this.#runtime;
    const begunAt = runtime.now();
    await (this.#stoppedListening = this.#stopListening());
    const isInUse = (): boolean => {
      if (this.#connections.noticeBytes()) this.#usedAt = runtime.now();
      const quietMs = this.#connections.awaitsBody() ? LINGER_MS : QUIET_MS;
      if (this.#connections.awaitsReader(runtime.now())) return true;
      return this.#running.size > 0 || runtime.now() - this.#usedAt < quietMs;
    };
    const mustWait = (): boolean => isInUse() && runtime.now() - begunAt < graceMs + ANSWER_MS;
    for (;;) {
      if (!isInUse()) this.#connections.endAfterDownloads(runtime.now());
      if (!mustWait()) break;
      do {
        for (const request of this.#running) {
          this.#connections.closeIfLast(request.response);
          request.endStream();
          if (runtime.now() - begunAt >= graceMs * WAIT_SHARE) request.endWait();
        }
        await delay(runtime, POLL_MS);
      } while (mustWait());
      // The quiet may have been a stall of this process, with requests waiting unread in its sockets.
      if (!isInUse()) await this.#readSockets();
    }
    for (const server of this.#servers) server.closeAllConnections();
    return this.#running.size;
  }

  async #stopListening(): Promise<void> {
    // The kernel resets the connections that wait to be accepted when a listener closes.
    await this.#readSockets();
    for (const server of this.#servers) {
      // The `close` of an HTTP server would also drop its idle connections.
      TcpServer.prototype.close.call(server);
      // Otherwise Deno drops a connection after an answer that has promised to keep it open.
      Object.defineProperty(server, 'listening', { value: true });
    }
  }

  /** Resolves right after short turns of the event loop that brought no connection. Node accepts one in each turn. */
  async #readSockets(): Promise<void> {
    const runtime = this.#runtime;
    const nextTurn = (): Promise<void> => new Promise((resolve) => runtime.nextTurn(resolve));
    await nextTurn();
    let turnAt = runtime.now();
    let deadline = turnAt + BACKLOG_MS;
    let stalls = 0;
    for (let idleTurns = 0; this.#servers.length > 0 && idleTurns < IDLE_TURNS && turnAt < deadline;) {
      await nextTurn();
      const now = runtime.now();
      idleTurns = this.#usedAt < turnAt && now - turnAt < IDLE_TURN_MS ? idleTurns + 1 : 0;
      if (now - turnAt > STALL_MS && stalls++ < STALLS_MAX) deadline = now + BACKLOG_MS;
      turnAt = now;
    }
  }
}
