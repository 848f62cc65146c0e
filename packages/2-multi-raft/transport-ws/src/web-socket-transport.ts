import { checkNoneUnset, type GuardedOptions } from '@flotilla/errors/internal';
import type { Connection, Listener, PeerProof } from '@flotilla/transport';
import { ListeningTransport, type ListenOptions, requireTls } from '@flotilla/transport/internal';
import type { DialOptions } from '@flotilla/transport/multiplex';
import { invalidOption, originMatcher } from '@flotilla/transport/internal/multiplex';
import { certificateProof } from '@flotilla/transport/proof';
import { dialledAddress, type WebSocketAddress, webSocketAddress } from './address.js';
import { connect } from './dial.js';
import { WebSocketListener } from './listener.js';
import {
  type CheckedOptions,
  checkedOptions,
  type IdentifyPeer,
  type WebSocketTls,
  type WebSocketTransport,
  type WebSocketTransportOptions,
} from './options.js';
import type { PageHttp } from './page-http.js';
import { resolveHost } from './resolve.js';
import { checkAuthority, type CheckedTls, tlsMaterial } from './tls.js';

const GUARDED: GuardedOptions = {
  tls: 'show no certificate, and authenticate nobody at ws:',
  authority: "trust the system's authorities",
  challenging: 'have no listener that asks for a proof or a token',
};

/**
 * Creates a transport over WebSocket for Node and Deno: `ws:` on loopback, and `wss:` with certificates on both sides
 * elsewhere.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function webSocketTransport(options: WebSocketTransportOptions = {}): WebSocketTransport {
  return webSocketTransportWithHttp(options, undefined);
}

/** The same, with listeners for pages that also serve plain HTTP, and with another way to identify peers. */
export function webSocketTransportWithHttp(
  options: WebSocketTransportOptions,
  http: PageHttp | undefined,
  identify?: IdentifyPeer,
): WebSocketTransport {
  checkNoneUnset(options, GUARDED);
  const checked = checkedOptions(options);
  const { allowedOrigins = [] } = options;
  const allowsOrigin = allowedOrigins.length === 0 ? undefined : originMatcher(allowedOrigins);
  return new NodeTransport({ ...checked, allowsOrigin, identify }, options, http);
}

class NodeTransport extends ListeningTransport<WebSocketListener> implements WebSocketTransport {
  readonly schemes: readonly string[] = ['ws:', 'wss:'];
  readonly #options: CheckedOptions;
  readonly #challenging: ReadonlySet<string>;
  readonly #aliases: readonly WebSocketAddress[];
  readonly #http: PageHttp | undefined;
  #tls: CheckedTls | undefined;

  constructor(
    options: CheckedOptions,
    { tls, challenging = [], aliases = [] }: WebSocketTransportOptions,
    http: PageHttp | undefined,
  ) {
    super(options);
    this.#http = http;
    this.#options = options;
    this.#challenging = new Set(challenging.map((address) => webSocketAddress(address).url));
    this.#aliases = aliases.map(dialledAddress).filter(({ secure }) => !secure);
    if (tls !== undefined && options.authority !== undefined) throw invalidOption('authority', 'contradicts tls');
    if (options.authority !== undefined) checkAuthority(options.authority);
    if (tls !== undefined) this.#tls = { given: tls, material: tlsMaterial(tls) };
  }

  async listen(text: string, options: ListenOptions): Promise<Listener> {
    const address = webSocketAddress(text);
    if (address.secure) requireTls(address.url, this.#tls);
    const challenging = this.#challenging.has(address.url);
    // Without certificates, the other listeners give all rights to whoever connects. Public pages must not reach them.
    const barsPages = !challenging && this.#challenging.size > 0 && this.#tls === undefined;
    return this.endpoints.listen(address.url, async () => {
      const [bind] = await resolveHost(address, this.#options);
      return WebSocketListener.listen(address, bind, {
        checked: barsPages ? { ...this.#options, allowsOrigin: undefined } : this.#options,
        tls: address.secure ? this.#tls?.material : undefined,
        clientCertificatesRequired: this.#tls?.given.clientCertificates !== 'optional' && !challenging,
        challenging,
        aliases: this.#aliases,
        listening: options,
        http: challenging ? this.#http : undefined,
        stopped: (stopped) => this.endpoints.listeners.delete(stopped),
      });
    });
  }

  async resolve(text: string): Promise<readonly string[]> {
    return (await resolveHost(dialledAddress(text), this.#options)).map(({ address }) => address);
  }

  async dial(text: string, options: DialOptions): Promise<Connection> {
    const address = dialledAddress(text);
    if (address.secure && this.#tls === undefined && options.handshake.anonymous !== true) {
      throw invalidOption('tls', `${address.url} needs ca, cert and key, or a token`);
    }
    if (!address.secure && this.#options.identify !== undefined)
      throw invalidOption('tls', `${address.url} cannot show the identity that is expected of it; use wss:`);
    return this.endpoints.dialled.dial(address.url, { ...options, proof: this.#proofFor(address) }, (signal) =>
      connect(
        address,
        this.#options,
        { tls: this.#tls, listens: this.endpoints.listeners.size > 0, ip: options.ip, handshake: options.handshake },
        signal,
      ),
    );
  }

  /**
   * Answers challenges with the TLS certificate of this side. Only over TLS: without it, anyone could be listening at
   * the address. And only if the listener's certificate was checked against the host, or by `identify`: otherwise any
   * holder of a certificate with the other name could forward the proof to the real host.
   */
  #proofFor({ secure }: WebSocketAddress): PeerProof | undefined {
    const given = secure ? this.#tls?.given : undefined;
    if (this.#options.proof !== undefined || given === undefined || given.serverName !== undefined)
      return this.#options.proof;
    return {
      prove: async (nonce, address) =>
        certificateProof({ certificate: given.cert, key: given.key }).prove(nonce, address),
    };
  }

  reloadTls(tls: WebSocketTls): void {
    if (this.#tls === undefined) throw invalidOption('tls', 'this transport was created without certificates');
    const material = tlsMaterial(tls);
    this.#tls = { given: tls, material };
    for (const listener of this.endpoints.listeners) listener.reloadTls(material);
  }
}
