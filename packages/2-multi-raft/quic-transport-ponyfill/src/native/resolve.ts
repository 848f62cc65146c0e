import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { QuicError } from '../errors.js';

/**
 * Resolves a host to an IP address, preferring IPv4: QUIC cannot quickly detect that one of several addresses does not
 * answer.
 *
 * @throws QuicError `ConnectFailed`
 */
export async function resolveHost(hostname: string): Promise<string> {
  if (isIP(hostname) !== 0) return hostname;
  try {
    const { address } = await lookup(hostname, { order: 'ipv4first' });
    return address;
  } catch (cause) {
    // Deno allows looking a name up only with permission for all its ports.
    const isForbidden = cause instanceof Error && 'code' in cause && cause.code === 'EPERM';
    const advice = isForbidden ? `: run Deno with --allow-net=${hostname}, without a port` : '';
    throw new QuicError('ConnectFailed', `cannot resolve ${hostname}${advice}`, { cause });
  }
}
