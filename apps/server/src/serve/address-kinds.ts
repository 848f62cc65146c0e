import { FlotillaError } from '@flotilla/errors';

/** Whether an address is one of QUIC. */
export function isQuicAddress(address: string): boolean {
  return /^(quic|wt):/i.test(address);
}

/** @throws {FlotillaError} InvalidConfig where addresses need certificates and there are none. */
export function requireCertificates(key: string, addresses: readonly string[], tls: unknown): void {
  const needing = addresses.find((address) => isQuicAddress(address) || /^wss:/i.test(address));
  if (needing === undefined || tls !== undefined) return;
  const reason = `${needing} needs certificates: set tlsCa, tlsCert and tlsKey ("flotilla cert" makes them)`;
  throw new FlotillaError('InvalidConfig', { message: `${key}: ${reason}`, details: { key, reason } });
}
