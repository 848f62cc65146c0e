import { checkUnknownOptions } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { PeerProof, ProofVerifier, TlsIdentity, Transport, TransportMetrics } from '@flotilla/transport';
import { defaultTransportLimits, type TlsCredentials, transportMetrics } from '@flotilla/transport/internal';
import type { CarrierOptions, KeepAlive, MultiplexOptions } from '@flotilla/transport/multiplex';
import { invalidOption, multiplexOptions } from '@flotilla/transport/internal/multiplex';

/** TLS certificates of this side and trusted authorities, all as PEM text, not as file names. */
export interface WebSocketTls extends TlsCredentials {
  /** The name required in the certificates of dialled sides (default: the host of the address). */
  readonly serverName?: string;
  /**
   * Whether diallers must have a certificate (default `required`). Use `optional` for listeners whose clients
   * authenticate otherwise. A certificate that is presented must be valid in any case.
   */
  readonly clientCertificates?: 'required' | 'optional';
}

/** A network address to which a name resolved. */
export interface ResolvedAddress {
  readonly address: string;
  /** 4 or 6. */
  readonly family: number;
}

/** The value that allows unencrypted connections to other computers. */
export type PlainOffLoopback = 'i-know-this-is-insecure';

/** Options for `webSocketTransport`. */
export interface WebSocketTransportOptions extends CarrierOptions {
  /**
   * How half-open connections are detected (default: probed after 5 s of silence, broken after three more intervals).
   */
  readonly keepAlive?: KeepAlive | 'off';
  /** Required for `wss:`, except to dial with a token. */
  readonly tls?: WebSocketTls;
  /** Without `tls`: the only authority that dials trust, in PEM (default: the system's authorities). */
  readonly authority?: string;
  /** Allows `ws:` to other computers. Anyone on the path can read and forge the data. */
  readonly plainOffLoopback?: PlainOffLoopback;
  /**
   * Further `ws:` addresses on loopback under which the listeners are dialled, such as that of a local proxy.
   * Without `plainOffLoopback`, a plain listener refuses diallers of any address but these and its own.
   */
  readonly aliases?: readonly string[];
  /**
   * Origins of the pages that may connect to listeners (default none: any request with an Origin is refused). Write the
   * origins of web views as they send them (`capacitor://localhost`). `null` means pages without an origin, and any
   * sandboxed page on the web can send that. `http://localhost:*` stands for any port.
   */
  readonly allowedOrigins?: readonly string[];
  /**
   * Addresses of listeners that do not ask for a TLS certificate, because browsers would abort the connection. Instead,
   * diallers prove that they have one (`proofs`), or are anonymous (see `Connection.admit`). These listeners may be
   * unencrypted on loopback, behind a proxy that terminates TLS.
   */
  readonly challenging?: readonly string[];
  /** Verifies the proofs of diallers on challenging listeners (default: all proofs are refused). */
  readonly proofs?: ProofVerifier;
  /**
   * Answers challenges of dialled listeners. Default on Node and Deno: uses the certificate in `tls`, unless
   * `serverName` replaces the host in checks. Default in pages: none; `certificateProof` of `@flotilla/transport/proof`
   * creates one.
   */
  readonly proof?: PeerProof;
  /**
   * Resolves a host name to all its addresses (default: through the system). All results are checked, and only these
   * are connected to. Not used in pages.
   */
  readonly resolve?: (host: string) => Promise<readonly ResolvedAddress[]>;
  /** Called once per address for unencrypted connections to other computers (default: a console warning). */
  readonly warn?: (text: string) => void;
}

/** A Transport for `ws:` and `wss:`. */
export interface WebSocketTransport extends Transport {
  /** Counters over all connections. */
  readonly metrics: Readonly<TransportMetrics>;
  /**
   * Uses new certificates for new connections; open ones stay. Invalid certificates change nothing.
   *
   * @throws {FlotillaError} InvalidConfig
   */
  reloadTls(tls: WebSocketTls): void;
}

/** The subprotocol that both sides must use. Its number is the version of how messages are sent over WebSockets. */
export const SUBPROTOCOL = 'flotilla.1';

const OPTION_NAMES: readonly (keyof WebSocketTransportOptions)[] = [
  'runtime',
  'limits',
  'keepAlive',
  'tls',
  'authority',
  'plainOffLoopback',
  'aliases',
  'allowedOrigins',
  'challenging',
  'proofs',
  'proof',
  'resolve',
  'observe',
  'warn',
];
const KEEP_ALIVE_DEFAULT: KeepAlive = { intervalMs: 5_000, missedMax: 3 };
const INSECURE = 'i-know-this-is-insecure';

/**
 * Decides who the other side is, by a certificate (DER) whose chain TLS has verified. It replaces the check of the
 * dialled host, and rules out dials without TLS. It throws to refuse.
 */
export type IdentifyPeer = (certificate: Uint8Array, side: 'dialled' | 'accepted') => TlsIdentity;

/** The header in which a listener says why it refused the dialler. */
export const REFUSAL_HEADER = 'flotilla-refusal';

export interface CheckedOptions extends MultiplexOptions {
  readonly identify?: IdentifyPeer | undefined;
  /** Warns of an unencrypted connection to another computer. Undefined: such connections are not allowed. */
  readonly allowPlain?: ((address: string, reason: string) => void) | undefined;
  readonly authority?: string | undefined;
  /** Only a transport that listens sets it. Undefined: no page may connect. */
  readonly allowsOrigin?: ((origin: string) => boolean) | undefined;
  readonly proof?: PeerProof | undefined;
  readonly proofs?: ProofVerifier | undefined;
  readonly resolve?: ((host: string) => Promise<readonly ResolvedAddress[]>) | undefined;
}

/** @throws {FlotillaError} InvalidConfig */
export function checkedOptions(options: WebSocketTransportOptions): CheckedOptions {
  checkUnknownOptions(options, { call: 'a WebSocket transport', names: OPTION_NAMES, refused: /^(ssl|ca|cert|key)$/ });
  const { plainOffLoopback } = options;
  if (plainOffLoopback !== undefined && plainOffLoopback !== INSECURE) {
    throw invalidOption('plainOffLoopback', "must be 'i-know-this-is-insecure' or omitted");
  }
  const common = multiplexOptions(options, KEEP_ALIVE_DEFAULT);
  const warn = options.warn ?? warnOnce();
  const allowPlain = (address: string, reason: string): void => {
    common.observe({ type: 'insecure-plain', address });
    warn(
      `INSECURE: ${address} sends unencrypted data to other computers (${reason}); anyone on the path can read and forge it. Use wss: with certificates.`,
    );
  };
  return {
    ...common,
    allowPlain: plainOffLoopback === INSECURE ? allowPlain : undefined,
    authority: options.authority,
    proof: options.proof,
    proofs: options.proofs,
    resolve: options.resolve,
  };
}

/** What `checkedOptions` returns for a runtime alone. */
export function defaultOptions(runtime: Runtime): CheckedOptions {
  return {
    runtime,
    limits: defaultTransportLimits,
    keepAlive: KEEP_ALIVE_DEFAULT,
    metrics: transportMetrics(),
    observe: (): void => {},
  };
}

function warnOnce(): (text: string) => void {
  const warned = new Set<string>();
  return (text) => {
    if (warned.has(text)) return;
    warned.add(text);
    console.warn(text);
  };
}
