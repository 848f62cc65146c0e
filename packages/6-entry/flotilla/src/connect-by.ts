import { CLIENT_OPTION_NAMES, type ClientOptions, FlotillaClient } from '@flotilla/client/internal';
import { invalidConfig } from '@flotilla/errors/internal';
import type { Transport } from '@flotilla/transport';

/** Options that `connect` passes on to the client. */
export type ConnectedClientOptions = Partial<Omit<ClientOptions, 'endpoints'>>;

/**
 * Connects a client. Unless the options have transports, it creates them, and `close` closes them.
 *
 * @param others The caller's other option names, for the error message
 */
export async function connectBy(
  newTransports: () => readonly Transport[],
  endpoints: string | readonly string[],
  options: ConnectedClientOptions,
  others: readonly string[],
): Promise<FlotillaClient> {
  const known = [...others, ...CLIENT_OPTION_NAMES];
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw invalidConfig(unknown, `unknown option; there are ${known.join(', ')}`);
  }
  return FlotillaClient.connect({
    ...options,
    endpoints: typeof endpoints === 'string' ? [endpoints] : endpoints,
    transports: options.transports ?? newTransports(),
    closeTransports: options.closeTransports ?? options.transports === undefined,
  });
}
