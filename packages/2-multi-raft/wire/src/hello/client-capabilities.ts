import { decodeHello } from './hello.js';

/** Bits in the second capability word of a client's hello. */
export const ClientCapability = {
  /** It understands the announcement of a relay. */
  asksForRelay: 1,
  /** It is a server's own client, and carries the requests of many others. */
  isHop: 2,
  /** It reads the generations of sessions in a map. */
  readsGenerations: 4,
  /** It wants the map without having to ask for it. */
  asksForGreeting: 8,
  /** It will present a token, and has no answer to a challenge. */
  hasToken: 16,
  /** It reads where keyspaces have moved. */
  followsKeyspaces: 32,
  /** Its backups have the tenants of named databases. */
  backsUpDatabases: 64,
} as const;

export function hasCapability(hello: Uint8Array, name: keyof typeof ClientCapability): boolean {
  return ((decodeHello(hello).capabilities[1] ?? 0) & ClientCapability[name]) !== 0;
}
