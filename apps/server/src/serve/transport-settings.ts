import type { ProofVerifier, Transport, TransportEvent } from '@flotilla/transport';

export interface TransportSettings {
  /** PEM contents. Without them, only plain connections on loopback are possible. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  readonly allowPlain: boolean;
  readonly allowedOrigins?: readonly string[];
  /** Verifies peers that do not use mutual TLS: on `wt:`, and on the listeners for pages. */
  readonly proofs?: ProofVerifier | undefined;
  /** Listeners for pages. */
  readonly listenPages?: readonly string[];
  readonly observe?: (event: TransportEvent) => void;
  readonly warn?: (text: string) => void;
}

/** A transport whose certificates can be exchanged. */
export type CertifiedTransport = Transport & {
  reloadTls(tls: { readonly ca: string; readonly cert: string; readonly key: string }): void;
};
