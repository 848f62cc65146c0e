import type { IncomingMessage, Server, ServerResponse } from 'node:http';

/**
 * Serves plain HTTP on the listeners for pages. The origin of its requests is not checked, and they come from anywhere,
 * even if their socket is on loopback.
 */
export interface PageHttp {
  /** Gets the server of each such listener, before that listens. */
  adopt(server: Server): void;
  answer(request: IncomingMessage, response: ServerResponse): void;
}

const ignore = (): void => undefined;

/** Without a listener, chunks would be buffered first, and each large one would pause the socket. */
export function discardBody(request: IncomingMessage): void {
  if (!request.readableEnded) request.on('data', ignore).resume();
}

/**
 * Discards what is left of each request once it is answered. Node does that itself. On Deno, the next request on the
 * connection would wait forever, and behind a proxy that may be somebody else's.
 */
export function discardUnreadBodies(server: Server): void {
  server.prependListener('request', (request, response) => response.once('prefinish', () => discardBody(request)));
  // Without this listener, the runtime sends the same answer, and nobody learns of the request.
  server.on('checkExpectation', (request, response) => {
    discardBody(request);
    response.writeHead(417).end();
  });
}

/** The answer to a plain request that nobody serves. */
export function demandUpgrade(response: ServerResponse): void {
  response.writeHead(426, { connection: 'close', upgrade: 'websocket', 'content-type': 'text/plain' });
  response.end('This port only accepts WebSocket connections from nodes and clients of a Flotilla cluster.\n');
}

/**
 * A class of requests that count as an upgrade only if they ask for WebSocket. Java and `curl --http2` offer `h2c`,
 * which a server may ignore (RFC 9110, 7.8). Node's `shouldUpgradeCallback` is missing in versions that we support.
 */
export function upgradingOnlyToWebSocket(base: typeof IncomingMessage): typeof IncomingMessage {
  return class extends base {
    /** Not a private field, because the base constructor sets `upgrade`. */
    declare offersUpgrade: boolean;

    get upgrade(): boolean {
      return this.offersUpgrade && (this.method === 'CONNECT' || /websocket/i.test(this.headers.upgrade ?? ''));
    }

    set upgrade(offersUpgrade: boolean) {
      this.offersUpgrade = offersUpgrade;
    }
  };
}
