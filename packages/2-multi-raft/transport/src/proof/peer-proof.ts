import type { TlsIdentity } from '../transport.js';

/** Size of a challenge's nonce, in bytes. */
export const NONCE_BYTES = 32;

/**
 * Proves the identity of the dialling side where TLS cannot, because pages have no client certificates. For transports
 * that dial.
 */
export interface PeerProof {
  /**
   * Answers a challenge in at most 4 KiB. Rejects with InvalidConfig if it has no usable certificate.
   *
   * @param nonce 32 bytes from the accepting side, used only for this connection
   * @param address The canonical URL that was dialled. The proof is valid only for its host, so that a host that was
   * dialled by mistake cannot forward it
   */
  prove(nonce: Uint8Array, address: string): Promise<Uint8Array>;
}

/** Verifies proofs. For transports that listen. */
export interface ProofVerifier {
  /**
   * Returns the identity of the other side, as if it came from TLS.
   *
   * @throws Unauthorized, MalformedFrame; any other error refuses the connection too
   */
  verify(proof: Uint8Array, nonce: Uint8Array): TlsIdentity;
}
