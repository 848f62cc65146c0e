import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { limitExceeded, reasonOf, toFlotillaError, unauthorized } from '@flotilla/errors/internal';
import { isLoopbackAddress, type Listener, type ProofVerifier, type RemoteIdentity } from '@flotilla/transport';
import {
  Acceptor,
  ANONYMOUS_BYTES_MAX,
  bindFailed,
  type ListenOptions,
  peerAddress,
  reportRefusal,
  unprovenMax,
  withPort,
} from '@flotilla/transport/internal';
import { HANDSHAKE_BYTES_MAX } from '@flotilla/transport/internal/multiplex';
import { WebSocketServer } from 'ws';
import { plainRefused, type WebSocketAddress } from './address.js';
import { requireNetPermission } from './resolve.js';
import { hasLastDescriptor, hasPeerDescriptor } from './descriptors.js';
import { hasProxyHeader, namesLocalAlias, namesOwnAddress } from './direct-request.js';
import { helloIn, selectedProtocol } from './early-hello.js';
import { type CheckedOptions, REFUSAL_HEADER, type ResolvedAddress, SUBPROTOCOL } from './options.js';
import { demandUpgrade, discardUnreadBodies, type PageHttp, upgradingOnlyToWebSocket } from './page-http.js';
import { PendingSockets } from './pending-sockets.js';
import { dateFault, showedAuthority, showedCertificate, tlsIdentity, type TlsMaterial } from './tls.js';
import { passPausesToTcp } from './tls-back-pressure.js';
import { destroyAfterReset } from './tls-resets.js';
import { NodeMessageSocket, wsOptions } from './node-message-socket.js';

/** Maximum size of the HTTP headers of an upgrade request, in bytes. */
const HEADER_BYTES_MAX = 8 * 1024;
/**
 * The same for listeners that allow pages. Browsers send all cookies of the host, including those for its other ports
 * (RFC 6265, 8.5).
 */
const PAGE_HEADER_BYTES_MAX = 64 * 1024;
/** Maximum size of the data before both hellos are verified: a hello, a READY and their framing, twice. */
const UNPROVEN_BYTES_MAX = HANDSHAKE_BYTES_MAX + 1024;
/** Additional size if proofs are used: a proof or a token, and its framing. */
const UNPROVEN_PROOF_BYTES_MAX = ANONYMOUS_BYTES_MAX + 64;
/** For plain HTTP requests, in ms. Proxies commonly keep an idle connection for a minute. */
const HTTP_TIMEOUTS = { requestTimeout: 30_000, keepAliveTimeout: 65_000, connectionsCheckingInterval: 5_000 };
const NO_PROOFS: ProofVerifier = {
  verify: () => {
    throw unauthorized('this server has no certificates, so it cannot verify a proof; connect with a token');
  },
};

/** Options for `WebSocketListener.listen`. */
export interface ListenerOptions {
  readonly checked: CheckedOptions;
  readonly tls: TlsMaterial | undefined;
  readonly clientCertificatesRequired: boolean;
  /** Diallers need a proof or a token instead of a TLS certificate. */
  readonly challenging: boolean;
  /** Other plain addresses that may lead to this listener. */
  readonly aliases: readonly WebSocketAddress[];
  readonly listening: ListenOptions;
  readonly http: PageHttp | undefined;
  /** Called once, when it has stopped. */
  stopped(listener: WebSocketListener): void;
}

interface Refusal {
  readonly status: string;
  readonly reason: string;
  readonly headers?: string;
}

const FORWARDED =
  'a plain listener takes only connections to its own address, since it gives them all rights. ' +
  'Dial that address, or let the forwarder lead to a listener for pages (--listen-pages)';

/** A refusal whose reason the dialler repeats in its error. The text may quote the certificate. */
function explainedRefusal(text: string): Refusal {
  const reason = text.replaceAll(/[^ -~]/g, '?');
  return { status: '403 Forbidden', reason, headers: `${REFUSAL_HEADER}: ${reason}\r\n` };
}

/** An HTTP or HTTPS server that upgrades to WebSocket. */
export class WebSocketListener implements Listener {
  readonly #address: WebSocketAddress;
  readonly #options: ListenerOptions;
  readonly #server: Server | SecureServer;
  readonly #webSockets: WebSocketServer;
  readonly #connections: Acceptor;
  readonly #pending: PendingSockets;
  readonly #sockets = new Set<Socket>();
  #boundAddress = '';
  #closing: Promise<void> | undefined;

  private constructor(address: WebSocketAddress, options: ListenerOptions) {
    this.#address = address;
    this.#options = options;
    const { limits } = options.checked;
    this.#connections = new Acceptor(options.checked, options.listening);
    this.#pending = new PendingSockets(options.checked, (socket) =>
      this.#refusedBeforeHello(socket, 'the handshake took too long'),
    );
    this.#webSockets = new WebSocketServer({
      ...wsOptions,
      noServer: true,
      clientTracking: false,
      handleProtocols: selectedProtocol,
    });
    // Importing node:http makes Node load its whole `fetch`, which would cost every client 50 ms at its start.
    const { createServer: createHttpServer, IncomingMessage } = process.getBuiltinModule('node:http');
    const { createServer: createHttpsServer } = process.getBuiltinModule('node:https');
    const isForPages = options.challenging || options.checked.allowsOrigin !== undefined;
    const http = {
      ...HTTP_TIMEOUTS,
      maxHeaderSize: isForPages ? PAGE_HEADER_BYTES_MAX : HEADER_BYTES_MAX,
      noDelay: true,
      ...(options.http && { IncomingMessage: upgradingOnlyToWebSocket(IncomingMessage) }),
    };
    // Certificates are checked below, where both sides can learn the reason of a refusal. Rejecting here would reset
    // the connection.
    this.#server =
      options.tls === undefined
        ? createHttpServer(http)
        : createHttpsServer({ ...http, ...options.tls, requestCert: !options.challenging, rejectUnauthorized: false });
    discardUnreadBodies(this.#server);
    options.http?.adopt(this.#server);
    this.#server.maxConnections = limits.connectionsMax + unprovenMax(limits);
    this.#server.on('connection', (socket: Socket) => this.#connected(socket));
    this.#server.prependListener('secureConnection', passPausesToTcp);
    this.#server.on('secureConnection', destroyAfterReset);
    this.#server.on('request', (request, response) => this.#request(request, response));
    this.#server.on('upgrade', (request: IncomingMessage, socket: Duplex) => this.#upgrade(request, socket as Socket));
    this.#server.on('clientError', (error: Error, socket: Duplex) => this.#clientError(error, socket as Socket));
    this.#server.on('tlsClientError', (error: Error, socket: TLSSocket) =>
      this.#refusedBeforeHello(socket, `TLS: ${error.message}`),
    );
  }

  /** Binds the address and starts listening. @throws {FlotillaError} AddressInUse, InvalidConfig */
  static async listen(
    address: WebSocketAddress,
    bind: ResolvedAddress,
    options: ListenerOptions,
  ): Promise<WebSocketListener> {
    requireNetPermission(bind.address, address.port);
    const listener = new WebSocketListener(address, options);
    await listener.#bind(bind);
    return listener;
  }

  #bind(bind: ResolvedAddress): Promise<void> {
    return new Promise((resolve, reject) => {
      const onError = (error: NodeJS.ErrnoException): void =>
        reject(bindFailed(this.#address.url, error, error.code === 'EADDRINUSE'));
      this.#server.once('error', onError);
      // Without `exclusive`, the workers of node:cluster would share the port, and each could found its own cluster.
      this.#server.listen({ host: bind.address, port: this.#address.port, exclusive: true }, () => {
        this.#server.off('error', onError);
        this.#server.on('error', (error) => {
          this.#options.checked.observe({ type: 'listener-failed', address: this.#boundAddress, error });
        });
        const bound = this.#server.address();
        const { address: ip, port } = typeof bound === 'object' && bound !== null ? bound : { address: '', port: 0 };
        this.#boundAddress = withPort(this.#address.parsed, port);
        if (!this.#address.secure && this.#options.checked.allowPlain === undefined && !isLoopbackAddress(ip)) {
          this.#server.close();
          reject(plainRefused(this.#boundAddress, `bound to ${ip}`));
        } else {
          resolve();
        }
      });
    });
  }

  get address(): string {
    return this.#boundAddress;
  }

  get isBehindProxy(): boolean {
    return this.#options.challenging && !this.#address.secure;
  }

  #connected(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    const plainBeyond = !this.#address.secure && !isLoopbackAddress(socket.remoteAddress ?? '');
    if (plainBeyond && this.#options.checked.allowPlain === undefined) {
      this.#refusedBeforeHello(socket, 'unencrypted connection from another computer');
      socket.destroy();
      return;
    }
    const isReserved = this.#options.challenging ? hasPeerDescriptor(socket) : hasLastDescriptor(socket);
    if (isReserved && !this.#pending.dropOldest()) {
      this.#options.checked.metrics.connectionsRefused++;
      this.#refusedBeforeHello(
        socket,
        'the remaining file descriptors are reserved for files and peers; raise the limit (ulimit -n)',
      );
      socket.destroy();
      return;
    }
    this.#pending.add(socket);
  }

  #request(request: IncomingMessage, response: ServerResponse): void {
    const { http } = this.#options;
    // A request with this header was an upgrade until it passed a proxy.
    if (http === undefined || 'sec-websocket-key' in request.headers) return demandUpgrade(response);
    // A socket is safe from eviction only while the handler works on its answer. A pipelined answer has no socket yet.
    if (response.socket !== null) this.#pending.remove(request.socket);
    else response.once('socket', () => this.#pending.remove(request.socket));
    response.once('prefinish', () => this.#pending.addIdle(request.socket, HTTP_TIMEOUTS.keepAliveTimeout));
    http.answer(request, response);
  }

  #clientError(error: NodeJS.ErrnoException, socket: Socket): void {
    if (socket.destroyed) return;
    this.#options.checked.metrics.malformed++;
    const isLong = error.code === 'HPE_HEADER_OVERFLOW';
    this.#refusedBeforeHello(
      socket,
      isLong
        ? 'the HTTP headers are too long, perhaps because of large cookies for this host'
        : `not HTTP: ${error.message}`,
    );
    const status = isLong ? '431 Request Header Fields Too Large' : '400 Bad Request';
    socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
    // A request would wait for its body until this write finishes, and a peer that has ended may never read.
    if (socket.readableEnded) socket.destroy();
  }

  #refusedBeforeHello(socket: Socket, reason: string): void {
    reportRefusal(this.#options.checked, this.#addressOf(socket), reason);
  }

  #addressOf({ remoteAddress, remotePort }: Socket): string {
    return peerAddress(this.#address.parsed.scheme, remoteAddress, remotePort);
  }

  #upgrade(request: IncomingMessage, socket: Socket): void {
    const { checked, aliases } = this.#options;
    const trustsOnlyLocal = this.#trustsCallers && checked.allowPlain === undefined;
    if (!trustsOnlyLocal || namesOwnAddress(request, this.#address.parsed.host)) return this.#admit(request, socket);
    void namesLocalAlias(request, aliases, checked).then((isLocal) => {
      if (socket.destroyed) return;
      if (isLocal) this.#admit(request, socket);
      else this.#refuse(socket, explainedRefusal(FORWARDED));
    });
  }

  /** Whether it takes every connection for a local one, and gives it all rights. */
  get #trustsCallers(): boolean {
    return !this.#address.secure && !this.#options.challenging;
  }

  #admit(request: IncomingMessage, socket: Socket): void {
    const refusal = this.#refusalOf(request, socket);
    if (refusal !== undefined) return this.#refuse(socket, refusal);
    let remote: RemoteIdentity;
    try {
      remote = this.#remote(socket);
    } catch (error) {
      return this.#refuse(socket, explainedRefusal(reasonOf(toFlotillaError(error))));
    }
    // The hellos get their own time, since they take further round trips.
    this.#pending.add(socket);
    this.#webSockets.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
      const messages = new NodeMessageSocket(webSocket, socket, remote, this.#options.checked.metrics);
      messages.passWholeFrames(socket, 'none');
      const hello = helloIn(webSocket.protocol);
      if (hello !== undefined) messages.receiveFirst(hello);
      const stopCounting = this.#countUnproven(socket, remote.address);
      const proofs = this.#options.challenging ? (this.#options.checked.proofs ?? NO_PROOFS) : undefined;
      this.#connections.add(messages, proofs, () => {
        stopCounting();
        this.#pending.remove(socket);
      });
    });
  }

  #refuse(socket: Socket, { status, reason, headers = '' }: Refusal): void {
    this.#refusedBeforeHello(socket, reason);
    socket.end(
      `HTTP/1.1 ${status}\r\n${headers}Connection: close\r\nContent-Type: text/plain\r\nContent-Length: ${reason.length + 1}\r\n\r\n${reason}\n`,
    );
  }

  /** Why an upgrade request is refused. The answer must not reveal anything to outsiders. */
  #refusalOf(request: IncomingMessage, socket: Socket): Refusal | undefined {
    const { checked, clientCertificatesRequired, challenging } = this.#options;
    if (this.#closing !== undefined) return { status: '503 Service Unavailable', reason: 'closing' };
    if (this.#address.secure) {
      const { authorized, authorizationError } = socket as TLSSocket;
      const showed = showedCertificate(socket as TLSSocket);
      if (!showed && clientCertificatesRequired) return { status: '403 Forbidden', reason: 'no certificate' };
      if (showed && !authorized) {
        const fault = dateFault(socket as TLSSocket, checked.runtime.wallClock()) ?? String(authorizationError);
        return explainedRefusal(`certificate refused: ${fault}`);
      }
      if (showedAuthority(socket as TLSSocket)) {
        return explainedRefusal('certificate refused: it belongs to an authority (CA:TRUE)');
      }
    }
    if (this.#trustsCallers && hasProxyHeader(request)) {
      return { status: '403 Forbidden', reason: 'a proxy may only forward to a listener for pages (--listen-pages)' };
    }
    const { origin } = request.headers;
    if (origin !== undefined && checked.allowsOrigin?.(origin) !== true) {
      return { status: '403 Forbidden', reason: 'origin not allowed' };
    }
    // A proxy may forward the path at which it has mounted a listener for pages.
    if (request.url !== '/' && !challenging) return { status: '404 Not Found', reason: 'not found' };
    const protocols = (request.headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
    if (!protocols.includes(SUBPROTOCOL))
      return { status: '400 Bad Request', reason: `the subprotocol must be ${SUBPROTOCOL}` };
    return this.#connections.admits() ? undefined : { status: '503 Service Unavailable', reason: 'full' };
  }

  #remote(socket: Socket): RemoteIdentity {
    return {
      address: this.#addressOf(socket),
      tls: this.#address.secure
        ? tlsIdentity(socket as TLSSocket, 'accepted', this.#options.checked.identify)
        : undefined,
      loopback: isLoopbackAddress(socket.remoteAddress ?? ''),
    };
  }

  /** Destroys a socket that sends more than allowed before its hello is verified. */
  #countUnproven(socket: Socket, address: string): () => void {
    const maximum = UNPROVEN_BYTES_MAX + (this.#options.challenging ? UNPROVEN_PROOF_BYTES_MAX : 0);
    let bytes = 0;
    let proven = false;
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      // This can be called for the rest of the chunk that completed the handshake.
      if (proven || bytes <= maximum) return;
      stop();
      this.#options.checked.metrics.malformed++;
      socket.destroy(
        limitExceeded(
          'bytes before the hello is verified',
          maximum,
          bytes,
          `${address} sent ${bytes} bytes before its hello was verified`,
        ),
      );
    };
    const stop = (): void => {
      proven = true;
      socket.off('data', onData);
    };
    socket.on('data', onData);
    return stop;
  }

  /** Uses new certificates for new connections. */
  reloadTls(tls: TlsMaterial): void {
    if ('setSecureContext' in this.#server) this.#server.setSecureContext(tls);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    this.#pending.close();
    await this.#connections.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
    this.#options.stopped(this);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
