import {
  blob,
  concat,
  decode,
  encode,
  refine,
  rest,
  struct,
  utf8,
  utf8Encode,
  versioned,
} from '@flotilla/bytes/internal';
import { protocolViolated } from '../multiplex/errors.js';

/** The contents of a proof. */
export interface CertificateProof {
  /** DER, issued by an authority that the verifier trusts. */
  readonly certificate: Uint8Array;
  /** The host that was dialled, as in the URL: lower case, an IPv6 address without brackets. */
  readonly host: string;
  /** ECDSA over P-256 and SHA-256 of `provenBytes`; r and s have 32 bytes each. */
  readonly signature: Uint8Array;
}

const VERSION = 1;
const LABEL = 'flotilla proof of a certificate\0';
const HOST_BYTES_MAX = 255;
const CERTIFICATE_BYTES_MAX = 3_072;
/** Size of a signature, in bytes. */
export const SIGNATURE_BYTES = 64;

const PROOF = versioned(
  VERSION,
  struct<CertificateProof>({
    certificate: blob(CERTIFICATE_BYTES_MAX),
    host: utf8(HOST_BYTES_MAX),
    signature: refine(rest, ({ length }) =>
      length === SIGNATURE_BYTES ? undefined : `the signature must have ${SIGNATURE_BYTES} bytes, got ${length}`,
    ),
  }),
);

/** The signed bytes: a label, the nonce and the host. */
export function provenBytes(nonce: Uint8Array, host: string): Uint8Array {
  return concat([utf8Encode(LABEL), nonce, utf8Encode(host)]);
}

export function encodeProof(proof: CertificateProof): Uint8Array {
  return encode(PROOF, proof);
}

/** Decodes a proof. @throws {FlotillaError} MalformedFrame */
export function decodeProof(bytes: Uint8Array): CertificateProof {
  return decode(PROOF, bytes, (cause) => protocolViolated('a proof', cause.message, cause));
}
