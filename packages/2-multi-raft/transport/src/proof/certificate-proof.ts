import { fromBase64 } from '@flotilla/bytes/internal';
import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import { parseAddress } from '../address/address.js';
import type { PeerProof } from './peer-proof.js';
import { encodeProof, provenBytes } from './proof-format.js';

declare const crypto: {
  readonly subtle: {
    importKey(
      form: 'pkcs8',
      key: Uint8Array,
      algorithm: object,
      extractable: boolean,
      usages: readonly string[],
    ): Promise<object>;
    sign(algorithm: object, key: object, bytes: Uint8Array): Promise<ArrayBuffer>;
  };
};

/** Options for `certificateProof`: a certificate and its key, as created by `flotilla cert`. */
export interface CertificateProofOptions {
  /** PEM. If it contains several certificates, the first is used. */
  readonly certificate: string;
  /** EC key over P-256: PKCS 8 in PEM, or a CryptoKey for signing, which need not be extractable. */
  readonly key: string | object;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256' } as const;
const SIGNATURE = { name: 'ECDSA', hash: 'SHA-256' } as const;

/**
 * Proves with a signature that this side has the key of a certificate. Uses only web standards, so it works in pages,
 * workers and isolates, on Node and on Deno.
 *
 * @throws {FlotillaError} InvalidConfig if the certificate or the PEM key is invalid
 */
export function certificateProof({ certificate, key }: CertificateProofOptions): PeerProof {
  const der = pemBytes(certificate, 'CERTIFICATE');
  const pkcs8 = typeof key === 'string' ? pemBytes(key, 'PRIVATE KEY') : undefined;
  let imported: Promise<object> | undefined;
  const signingKey = (): Promise<object> => {
    if (pkcs8 === undefined) return Promise.resolve(key as object);
    imported ??= crypto.subtle.importKey('pkcs8', pkcs8, ALGORITHM, false, ['sign']);
    return imported;
  };
  return {
    prove: async (nonce, address) => {
      const { host } = parseAddress(address.split('/', 3).join('/'));
      try {
        const signature = await crypto.subtle.sign(SIGNATURE, await signingKey(), provenBytes(nonce, host));
        return encodeProof({ certificate: der, host, signature: new Uint8Array(signature) });
      } catch (cause) {
        throw invalid('the key must be an EC key over P-256 that can sign', cause);
      }
    },
  };
}

function pemBytes(pem: string, label: string): Uint8Array {
  const found = new RegExp(`-----BEGIN ${label}-----([A-Za-z0-9+/=\\s]+)-----END ${label}-----`).exec(pem)?.[1];
  if (found === undefined) throw invalid(`no ${label} found in the PEM text`);
  try {
    return fromBase64(found);
  } catch (cause) {
    throw invalid(`the ${label} is not valid base64`, cause);
  }
}

function invalid(reason: string, cause?: unknown): FlotillaError<'InvalidConfig'> {
  return invalidConfig('proof', reason, { cause });
}
