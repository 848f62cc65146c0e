import { addressInUse, type FlotillaError, unreachable } from '@flotilla/errors/internal';
import type { PortLike } from './port.js';

/** A name with a listener. */
export interface PortListening {
  /** Releases the name. Can be called again. */
  close(): void;
}

/** Finds listeners by name and creates ports to them. */
export interface PortRendezvous {
  /**
   * Claims a name. For each dial, `accept` gets one end of a port and the dialler's link name at the hub.
   *
   * @throws {FlotillaError} AddressInUse, Shutdown
   */
  listen(name: string, accept: (port: PortLike, from: string) => void): Promise<PortListening>;
  /**
   * Returns a port to the listener on a name. The signal aborts the wait.
   *
   * @throws {FlotillaError} Unreachable, Shutdown
   */
  connect(name: string, signal: AbortSignal): Promise<PortLike>;
  /** Releases all names. Existing ports keep working. Can be called again. */
  close(): void;
}

/** @returns the error for a name without a listener. */
export function noListener(name: string): FlotillaError<'Unreachable'> {
  const address = `port://${name}`;
  return unreachable(address, `nothing is listening on ${address}`);
}

/** @returns the error for a name with another listener. */
export function nameInUse(name: string): FlotillaError<'AddressInUse'> {
  const address = `port://${name}`;
  return addressInUse(address, `${address} already has a listener; names must be unique in a hub or channel`);
}
