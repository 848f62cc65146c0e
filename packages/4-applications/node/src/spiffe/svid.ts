import { unauthorized } from '@flotilla/errors/internal';
import { isSpiffeId } from '@flotilla/routing/internal';
import { certificateExtensions } from './certificate-extensions.js';

/** How often a server reads the files of its SVID, in ms. */
export const SVID_RELOAD_MS = 1_000;

const KeyUsage = { digitalSignature: 0x80, keyCertSign: 0x04, crlSign: 0x02 } as const;

/** The SPIFFE id that a certificate (DER) names, whether or not it is a valid leaf. */
export function namedSpiffeId(der: Uint8Array): string | undefined {
  const [uri, ...others] = certificateExtensions(der).uris;
  return others.length === 0 && isSpiffeId(uri) ? uri : undefined;
}

/**
 * Returns the id of a leaf certificate (DER) that keeps the rules of X509-SVID, 4.3 and 5.2. The caller checks its
 * chain.
 *
 * @throws {FlotillaError} Unauthorized
 */
export function verifiedSpiffeId(der: Uint8Array): string {
  const { uris, isAuthority, keyUsage } = certificateExtensions(der);
  const refuse = (reason: string): never => {
    throw unauthorized(`the certificate is not an X.509-SVID: ${reason}`);
  };
  const [id = ''] = uris;
  if (uris.length !== 1) refuse(`it must have exactly one URI name, and has ${uris.length}`);
  if (!isSpiffeId(id)) refuse(`${JSON.stringify(id.slice(0, 200))} is not the SPIFFE id of a workload`);
  if (isAuthority) refuse('it belongs to an authority (CA:TRUE)');
  if ((keyUsage & (KeyUsage.keyCertSign | KeyUsage.crlSign)) !== 0) refuse('its key usage has keyCertSign or cRLSign');
  if ((keyUsage & KeyUsage.digitalSignature) === 0) refuse('its key usage lacks digitalSignature');
  return id;
}
