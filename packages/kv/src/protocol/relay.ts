import { decodeHello } from '@flotilla/wire';

/** Bits in the second capability word of a client's hello. */
export const ClientCapability = {
  /** It understands the announcement of a relay. */
  asksForRelay: 1,
  /** It is a server's own client, and carries the requests of many others. */
  isHop: 2,
} as const;

/** A server announces its relay by an empty answer with this id, to clients that ask. Their own ids begin at 1. */
export const RELAY_ANNOUNCEMENT_ID = 0;

export function hasCapability(hello: Uint8Array, name: keyof typeof ClientCapability): boolean {
  return ((decodeHello(hello).capabilities[1] ?? 0) & ClientCapability[name]) !== 0;
}
