import { checkNoneUnset, invalidConfig } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { ProofVerifier, Transport, TransportEvent, TransportLimits } from '@flotilla/transport';
import { type PageHttp, webSocketTransportWithHttp } from '@flotilla/transport-ws/internal';
import type { SpiffePolicy } from '../spiffe/spiffe-policy.js';

/** Whether an address is one of QUIC. */
export function isQuicAddress(address: string): boolean {
  return /^(quic|wt):/i.test(address);
}

/** @throws {FlotillaError} InvalidConfig where addresses need certificates and there are none. */
export function requireCertificates(key: string, addresses: readonly string[], tls: unknown): void {
  const needing = addresses.find((address) => isQuicAddress(address) || /^wss:/i.test(address));
  if (needing === undefined || tls !== undefined) return;
  throw invalidConfig(
    key,
    `${needing} needs certificates: set tlsCa, tlsCert and tlsKey, or tls in a program ("flotilla cert" makes them)`,
  );
}

/** The authority, the certificate and the key, in PEM: their paths or their contents. */
export type TlsFiles = NonNullable<TransportSettings['tls']>;

export function isSameTls(a: TlsFiles, b: TlsFiles): boolean {
  return a.ca === b.ca && a.cert === b.cert && a.key === b.key;
}

export interface TransportSettings {
  /** PEM contents. Without them, only plain connections on loopback are possible, and `wss:` with a token. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  /** For a client with a token and without `tls`: the only authority that it trusts (default: those of the system). */
  readonly authority?: string;
  readonly allowPlain: boolean;
  readonly allowedOrigins?: readonly string[];
  /** Verifies peers that do not use mutual TLS: on `wt:`, and on the listeners for pages. */
  readonly proofs?: ProofVerifier | undefined;
  /** Listeners for pages. */
  readonly listenPages?: readonly string[];
  /** Addresses besides those of the listeners under which this server may be dialled. */
  readonly aliases?: readonly string[];
  readonly pageHttp?: PageHttp | undefined;
  readonly limits?: Partial<TransportLimits>;
  readonly observe?: (event: TransportEvent) => void;
  readonly warn?: (text: string) => void;
}

/** A transport whose certificates can be exchanged. */
export interface CertifiedTransport extends Transport {
  /** @throws {FlotillaError} InvalidConfig for invalid certificates; the previous ones stay in use */
  reloadTls(tls: TlsFiles): void;
}

/** Creates the WebSocket transport. With `spiffe`, the authorities must be those that it trusts. */
export function webSocketTransportOf(settings: TransportSettings, spiffe?: SpiffePolicy): CertifiedTransport {
  if (settings.tls === undefined) checkNoneUnset(settings, { authority: "trust the system's authorities" });
  const { tls, authority, allowPlain, allowedOrigins = [], proofs, listenPages = [], observe, warn } = settings;
  const options = {
    runtime: systemRuntime,
    allowedOrigins,
    aliases: (settings.aliases ?? []).filter((address) => /^ws:/i.test(address)),
    limits: settings.limits ?? {},
    ...(tls === undefined ? {} : { tls }),
    ...(observe === undefined ? {} : { observe }),
    ...(allowPlain ? { plainOffLoopback: 'i-know-this-is-insecure' as const } : {}),
    ...(warn === undefined ? {} : { warn }),
    ...(proofs === undefined ? {} : { proofs }),
    ...(authority === undefined ? {} : { authority }),
    challenging: listenPages.filter((address) => !isQuicAddress(address)),
  };
  return webSocketTransportWithHttp(options, settings.pageHttp, spiffe?.identify.bind(spiffe));
}
