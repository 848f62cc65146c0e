// A public hello travels in the request for the upgrade, which saves a round trip. It is a second subprotocol, since
// that is the only header which a page may set. A listener that has read it selects it. An older one selects the first.
import { fromBase64Url, toBase64Url } from '@flotilla/bytes/internal';
import type { Handshake, TransportLimits } from '@flotilla/transport';
import { helloPiece } from '@flotilla/transport/internal/multiplex';
import { SUBPROTOCOL } from './options.js';

const PREFIX = `${SUBPROTOCOL}.hello.`;
/** A longer hello is sent as a message, since proxies limit the size of headers. */
const HELLO_BYTES_MAX = 512;

/** The subprotocols that a dialler offers. */
export function offeredProtocols(handshake: Handshake, limits: TransportLimits): string[] {
  if (handshake.isPublic !== true || handshake.anonymous === true) return [SUBPROTOCOL];
  // A bare isolate may lack `btoa`, and needs it for nothing else.
  if (typeof btoa !== 'function') return [SUBPROTOCOL];
  const piece = helloPiece(handshake.hello(), limits);
  return piece.length > HELLO_BYTES_MAX ? [SUBPROTOCOL] : [SUBPROTOCOL, PREFIX + toBase64Url(piece)];
}

/** The one that a listener selects. */
export function selectedProtocol(offered: Iterable<string>): string {
  return [...offered].find((protocol) => helloIn(protocol) !== undefined) ?? SUBPROTOCOL;
}

/** The first message of the dialler, if the subprotocol has it. */
export function helloIn(protocol: string): Uint8Array | undefined {
  if (!protocol.startsWith(PREFIX)) return undefined;
  try {
    return fromBase64Url(protocol.slice(PREFIX.length));
  } catch {
    return undefined;
  }
}

/** See `MessageSocket.greetedInMs`. TCP and the upgrade have each taken a round trip, and TLS one more. */
export function greetedInMs(selected: string | undefined, isSecure: boolean, openingMs: number): number | undefined {
  return selected?.startsWith(PREFIX) === true ? openingMs / (isSecure ? 3 : 2) : undefined;
}
