import type { BackendChoice } from '../options.js';
import type { NativeBackend } from './native-session.js';

/** Whether a listener requests client certificates, which limits the choice. Clients can use any backend. */
export interface BackendNeeds {
  readonly clientCertificates: boolean;
}

/**
 * The backend for this runtime. Each is loaded on first use.
 *
 * @throws QuicError `NativeLibraryMissing`, `Unsupported`
 */
export async function selectBackend(choice: BackendChoice, needs: BackendNeeds): Promise<NativeBackend> {
  // Deno offers QUIC only with --unstable-net.
  const { Deno: deno } = globalThis as unknown as { readonly Deno?: { readonly QuicEndpoint?: unknown } };
  const ownWillDo = deno?.QuicEndpoint !== undefined && !needs.clientCertificates;
  if (choice === 'deno' || (choice === 'auto' && ownWillDo)) {
    const { denoBackend } = await import('./deno.js');
    return denoBackend();
  }
  const { libraryBackend } = await import('./node.js');
  return libraryBackend();
}
