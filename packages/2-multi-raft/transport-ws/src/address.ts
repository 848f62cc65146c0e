import type { FlotillaError } from '@flotilla/errors';
import type { ParsedAddress } from '@flotilla/transport/multiplex';
import { formatAddress, invalidOption, parseAddress } from '@flotilla/transport/internal/multiplex';
import type { CheckedOptions } from './options.js';

/** A parsed address of this transport. */
export interface WebSocketAddress {
  readonly parsed: ParsedAddress;
  /** In canonical form. */
  readonly url: string;
  readonly secure: boolean;
  readonly port: number;
}

/** @throws {FlotillaError} InvalidArgument for an invalid address, InvalidConfig for another scheme */
export function webSocketAddress(text: string): WebSocketAddress {
  const parsed = parseAddress(text);
  if (parsed.scheme !== 'ws:' && parsed.scheme !== 'wss:') {
    throw invalidOption('address', `must begin with ws: or wss:, got ${text}`);
  }
  const secure = parsed.scheme === 'wss:';
  return {
    parsed,
    url: formatAddress(parsed),
    secure,
    port: parsed.port ?? 0,
  };
}

/** Like `webSocketAddress`, but it may have the path at which a proxy has mounted the listener. */
export function dialledAddress(text: string): WebSocketAddress {
  const [, origin = text, path = ''] = /^(\w+:\/\/[^/]+)(\/[\w.~%/-]+)$/.exec(text) ?? [];
  const address = webSocketAddress(origin);
  return { ...address, url: address.url + path };
}

/**
 * Refuses unencrypted connections to other computers unless the option explicitly allows them, and then warns.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function requirePlainAllowed(options: CheckedOptions, address: string, reason: string): void {
  if (options.allowPlain === undefined) throw plainRefused(address, reason);
  options.allowPlain(address, reason);
}

/** @returns the error for an unencrypted connection to another computer. */
export function plainRefused(address: string, reason: string): FlotillaError<'InvalidConfig'> {
  return invalidOption(
    'address',
    `unencrypted ${address} is allowed on loopback only (${reason}); use wss: with certificates, or set plainOffLoopback: 'i-know-this-is-insecure'`,
  );
}
