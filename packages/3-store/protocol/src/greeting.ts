import { decode, encode, flag, rest, struct } from '@flotilla/bytes/internal';
import type { ServerMessage } from './messages.js';
import { unreadable } from './command-codec.js';

/**
 * The id of the answers that a server sends unasked; those of a client begin at 1. An empty one announces the relay.
 * Any other is a greeting.
 */
export const RELAY_ANNOUNCEMENT_ID = 0;

/**
 * What a client needs before its first request. It comes in the server's hello, or as an announcement once a token is
 * accepted.
 */
export interface Greeting {
  /** The server forwards what it cannot serve. */
  readonly relays: boolean;
  /** The input of `decodeClusterMap`. */
  readonly map: Uint8Array;
}

const GREETING = struct<Greeting>({ relays: flag, map: rest });

export function encodeGreeting(greeting: Greeting): Uint8Array {
  return encode(GREETING, greeting);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeGreeting(bytes: Uint8Array): Greeting {
  return decode(GREETING, bytes, unreadable('greeting'));
}

export function isGreeting(message: ServerMessage): message is ServerMessage & { readonly kind: 'answer' } {
  return message.id === RELAY_ANNOUNCEMENT_ID && message.kind === 'answer' && message.body.length > 0;
}
