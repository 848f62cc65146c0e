import type { TransportEvent } from '@flotilla/transport';
import type { Logger } from './logger.js';

/**
 * Logs a transport event. Most are logged at debug level, because peers can trigger them at will. The exception is a
 * port that is no longer served.
 */
export function logTransportEvent(logger: Logger, event: TransportEvent): void {
  if (event.type === 'listener-failed') logger.warn(`transport.${event.type}`, { ...event });
  else logger.debug(`transport.${event.type}`, { ...event });
}
