import { QuicError, type QuicErrorCode } from '../errors.js';

/** Who refused: this side because of the server's certificate, or the peer because of this side's handshake. */
export type Refuser = 'this side' | 'the peer';

type Alert = readonly [text: string, byThisSide: QuicErrorCode, byThePeer: QuicErrorCode];

/** TLS alerts (RFC 8446 section 6.2) about certificates or protocols, with the error for either refuser. */
const ALERTS: Readonly<Record<number, Alert>> = {
  42: ['bad certificate', 'CertificateNameMismatch', 'ClientCertificateRefused'],
  43: ['unsupported certificate', 'CertificateUntrusted', 'ClientCertificateRefused'],
  44: ['certificate revoked', 'CertificateUntrusted', 'ClientCertificateRefused'],
  45: ['certificate expired, or not yet valid', 'CertificateExpired', 'ClientCertificateRefused'],
  46: ['certificate unknown', 'CertificateUntrusted', 'ClientCertificateRefused'],
  48: ['issuer unknown', 'CertificateUntrusted', 'ClientCertificateRefused'],
  51: ['invalid signature of the certificate or by its key', 'CertificateUntrusted', 'ClientCertificateRefused'],
  116: ['certificate required', 'ConnectFailed', 'ClientCertificateRequired'],
  120: ['no common application protocol', 'AlpnMismatch', 'AlpnMismatch'],
};

/** Texts that implementations add to the alert number, which are more precise. */
const DETAILS: readonly (readonly [RegExp, QuicErrorCode])[] = [
  [/certificate required/iu, 'ClientCertificateRequired'],
  [/not valid for name/iu, 'CertificateNameMismatch'],
  [/expired|not valid yet/iu, 'CertificateExpired'],
  [/invalid peer certificate/iu, 'CertificateUntrusted'],
];

/** Creates the error for a TLS alert. `detail` is the text added by the implementation. */
export function tlsFailure(alert: number, refuser: Refuser, detail: string): QuicError {
  const [text = `alert ${alert}`, byThisSide, byThePeer] = ALERTS[alert] ?? [];
  const byAlert = refuser === 'this side' ? byThisSide : byThePeer;
  const code = DETAILS.find(([pattern]) => pattern.test(detail))?.[1] ?? byAlert ?? 'ConnectFailed';
  const said = detail === '' ? text : `${text}: ${detail}`;
  return new QuicError(code, `TLS handshake refused by ${refuser}: ${said}`);
}
