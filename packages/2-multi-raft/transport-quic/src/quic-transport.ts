import { lookup } from 'node:dns/promises';
import { checkNoneUnset, type GuardedOptions, unreachable } from '@flotilla/errors/internal';
import type { ConnectTlsOptions } from '@flotilla/quic-transport-ponyfill';
import type { Connection, Listener, PeerProof } from '@flotilla/transport';
import {
  ListeningTransport,
  type ListenOptions,
  NODE_CERTIFICATE_NAME,
  requireTls,
} from '@flotilla/transport/internal';
import type { DialOptions } from '@flotilla/transport/multiplex';
import { invalidOption } from '@flotilla/transport/internal/multiplex';
import { certificateProof } from '@flotilla/transport/proof';
import { atIp, type QuicAddress, quicAddress } from './address.js';
import { connectSession } from './dial.js';
import { QuicListener } from './listener.js';
import {
  type CheckedOptions,
  checkedOptions,
  type QuicTls,
  type QuicTransport,
  type QuicTransportOptions,
} from './options.js';
import { type PortProbe, portProbe } from './port-probe.js';
import { peerIdentity, type TlsMaterial, tlsMaterial } from './tls.js';

const GUARDED: GuardedOptions = {
  tls: 'dial only wt:, without a certificate',
  authority: "trust the system's authorities",
  proofs: 'authenticate nobody at wt:',
};

/**
 * Creates a transport over QUIC for Node and Deno: `quic:` between nodes and for clients, with certificates on both
 * sides, and `wt:` for browsers, on its own port. QUIC is loaded on first use.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function quicTransport(options: QuicTransportOptions = {}): QuicTransport {
  checkNoneUnset(options, GUARDED);
  return new NodeTransport(checkedOptions(options), options.tls);
}

class NodeTransport extends ListeningTransport<QuicListener> implements QuicTransport {
  readonly schemes: readonly string[] = ['quic:', 'wt:'];
  readonly #options: CheckedOptions;
  /** Deno does not report ICMP errors. */
  readonly #probePort: PortProbe | undefined;
  #tls: TlsMaterial | undefined;

  constructor(options: CheckedOptions, tls: QuicTls | undefined) {
    super(options);
    this.#options = options;
    this.#probePort = 'Deno' in globalThis ? undefined : portProbe(options.runtime);
    if (tls !== undefined) this.#tls = tlsMaterial(tls);
  }

  get certificateHash(): Uint8Array | undefined {
    return this.#tls?.leafSha256;
  }

  async listen(text: string, options: ListenOptions): Promise<Listener> {
    const address = quicAddress(text);
    return this.endpoints.listen(address.url, () =>
      QuicListener.listen(address, {
        checked: this.#options,
        tls: requireTls(address.url, this.#tls),
        listening: options,
        stopped: (stopped) => this.endpoints.listeners.delete(stopped),
      }),
    );
  }

  async resolve(text: string): Promise<readonly string[]> {
    const { url, parsed } = quicAddress(text);
    const found = await lookup(parsed.host, { all: true }).catch((cause: unknown) => {
      throw unreachable(url, `${url}: ${parsed.host} cannot be resolved`, { cause });
    });
    return found.map(({ address }) => address);
  }

  async dial(text: string, options: DialOptions): Promise<Connection> {
    const address = quicAddress(text);
    return this.endpoints.dialled.dial(
      address.url,
      { ...options, proof: this.#proofFor(address) },
      (signal, timeoutMs) =>
        connectSession(
          atIp(address, options.ip),
          {
            checked: this.#options,
            timeoutMs,
            tls: this.#dialTls(address),
            identity: peerIdentity,
            probePort: this.#probePort,
          },
          signal,
        ),
    );
  }

  /**
   * Answers challenges of `wt:` listeners, which do not request TLS certificates. Not for `quic:`, where both sides
   * have certificates: any node on the path could forward the proof to the real host's listener for pages.
   */
  #proofFor({ mode }: QuicAddress): PeerProof | undefined {
    if (mode === 'quic') return undefined;
    const tls = this.#tls;
    if (this.#options.proof !== undefined || tls === undefined) return this.#options.proof;
    return {
      prove: async (nonce, address) => certificateProof({ certificate: tls.cert, key: tls.key }).prove(nonce, address),
    };
  }

  #dialTls(address: QuicAddress): ConnectTlsOptions | undefined {
    const tls = address.mode === 'quic' ? requireTls(address.url, this.#tls) : this.#tls;
    const { authority } = this.#options;
    if (tls === undefined)
      return authority === undefined ? undefined : { ca: authority, serverName: NODE_CERTIFICATE_NAME };
    const { ca, cert, key, serverName } = tls;
    if (address.mode === 'webtransport') return { ca, serverName };
    return { ca, cert, key, serverName, proof: tls.clientCertificatesRequired ? 'bound' : 'unbound' };
  }

  reloadTls(tls: QuicTls): void {
    if (this.#tls === undefined) throw invalidOption('tls', 'this transport was created without certificates');
    this.#tls = tlsMaterial(tls);
    for (const listener of this.endpoints.listeners) listener.reloadTls(this.#tls);
  }
}
