import type { Transport } from '@flotilla/transport';
import { inOwnContext } from '../lifecycle/own-context.js';

/**
 * The transports as a node gets them. Of two that have a scheme, the first serves it. The node cannot close them, since
 * a start that has failed may be repeated.
 */
export function borrowedTransports(transports: readonly Transport[]): Transport[] {
  const leaveOpen = (): Promise<void> => Promise.resolve();
  const servedBy = (scheme: string): Transport | undefined =>
    transports.find(({ schemes }) => schemes.includes(scheme));
  return transports.map((transport) => ({
    schemes: transport.schemes.filter((scheme) => servedBy(scheme) === transport),
    listen: (address, options) => transport.listen(address, options),
    // A socket keeps the context in which it was opened, and then serves many calls.
    dial: (address, options) => inOwnContext(() => transport.dial(address, options)),
    close: leaveOpen,
    [Symbol.asyncDispose]: leaveOpen,
  }));
}
