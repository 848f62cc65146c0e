import { type FlotillaError, toFlotillaError, unreachable } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { isLoopbackAddress, type Connection, type PeerProof } from '@flotilla/transport';
import type { DialOptions, MessageSocket } from '@flotilla/transport/multiplex';
import {
  abortError,
  asError,
  BasicDialledConnections,
  invalidOption,
  PageTransport,
} from '@flotilla/transport/internal/multiplex';
import { dialledAddress, requirePlainAllowed, type WebSocketAddress } from './address.js';
import { type WebSocketLike, BrowserMessageSocket } from './browser-message-socket.js';
import { greetedInMs, offeredProtocols } from './early-hello.js';
import { hostWebSocket } from './host-web-socket.js';
import { type CheckedOptions, defaultOptions, type WebSocketTransport } from './options.js';

/** The transport of `connect` in a page. It takes no options, so that the page does not download their checks. */
export function defaultClientTransport(runtime: Runtime, proof: PeerProof | undefined): WebSocketTransport {
  const options = { ...defaultOptions(runtime), proof };
  return new BrowserTransport(options, new BasicDialledConnections({ ...options, parts: undefined }));
}

/** Dials with the WebSocket of the web. */
export class BrowserTransport extends PageTransport implements WebSocketTransport {
  readonly schemes: readonly string[] = ['ws:', 'wss:'];
  readonly #options: CheckedOptions;

  constructor(options: CheckedOptions, connections: BasicDialledConnections) {
    super(options, connections);
    this.#options = options;
  }

  async dial(text: string, options: DialOptions): Promise<Connection> {
    const address = dialledAddress(text);
    const { host } = address.parsed;
    const loopback = host === 'localhost' || host.endsWith('.localhost') || isLoopbackAddress(host);
    if (!address.secure && !loopback) requirePlainAllowed(this.#options, address.url, `host ${host}`);
    // The listener on an unencrypted local address is not authenticated. It gets no proof that it could forward.
    const proof = address.secure ? this.#options.proof : undefined;
    return this.connections.dial(address.url, { ...options, proof }, (signal) =>
      this.#connect(address, loopback, offeredProtocols(options.handshake, this.#options.limits), signal),
    );
  }

  #connect(
    address: WebSocketAddress,
    loopback: boolean,
    protocols: readonly string[],
    signal: AbortSignal,
  ): Promise<MessageSocket> {
    return new Promise((resolve, reject) => {
      const { runtime, metrics } = this.#options;
      const startMs = runtime.now();
      const socket = opened(address.url, protocols);
      const onAbort = (): void => {
        reject(abortError(`dialling ${address.url}`, signal));
        socket.close();
      };
      signal.addEventListener('abort', onAbort, { once: true });
      socket.binaryType = 'arraybuffer';
      let reason: string | undefined;
      socket.onerror = (event: { readonly message?: string }): void => void (reason = event.message);
      socket.onclose = (event): void => {
        signal.removeEventListener('abort', onAbort);
        reject(dialFailed(address.url, event.code, reason));
      };
      socket.onopen = (): void => {
        signal.removeEventListener('abort', onAbort);
        const unseen = address.secure ? { tlsUnseen: true as const } : {};
        const remote = { address: address.url, tls: undefined, ...unseen, loopback };
        const messages = new BrowserMessageSocket(socket, remote, runtime, metrics);
        messages.greetedInMs = greetedInMs(socket.protocol, address.secure, runtime.now() - startMs);
        resolve(messages);
      };
    });
  }
}

/** @throws {FlotillaError} InvalidConfig if the page may not open this socket */
function opened(url: string, protocols: readonly string[]): WebSocketLike {
  const WebSocket = hostWebSocket();
  if (WebSocket === undefined) {
    throw invalidOption('runtime', "this runtime has no WebSocket; on Node, import connect from 'flotilla'");
  }
  try {
    return new WebSocket(url, protocols);
  } catch (error) {
    if (asError(error).name === 'NotCapable') throw toFlotillaError(error);
    // HTTPS pages, and pages with a security policy, may not open every socket (SecurityError).
    throw invalidOption('address', `the browser does not let this page dial ${url}: ${asError(error).message}`, error);
  }
}

/** Deno gives a reason, such as the status of a proxy. Browsers hide it, so the message lists the likely ones. */
function dialFailed(address: string, code: number, reason: string | undefined): FlotillaError<'Unreachable'> {
  const { origin } = globalThis as { readonly origin?: string };
  const likely = 'nothing is listening there, its certificate is not trusted here';
  const why =
    origin === undefined
      ? reason || `Perhaps ${likely}, or a proxy has refused it`
      : `The browser hides the reason: ${likely}, or its allowedOrigins do not name ${origin}`;
  return unreachable(address, `no WebSocket connection with ${address} (close code ${code}). ${why}`);
}
