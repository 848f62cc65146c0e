import { connectionClosed } from '@flotilla/errors/internal';
import type { CloseReason } from '@flotilla/transport';

/** Closed gracefully. */
export const CLOSE_NORMAL = 1000;
/** Also graceful: a page or process is going away. */
const CLOSE_GOING_AWAY = 1001;
/**
 * Closed after an error, if the interface offers no other way to break a connection. The first of the private codes.
 */
export const CLOSE_BROKEN = 4000;

/** The meaning of a WebSocket's close code. @param ended Whether this side closed it. */
export function closeReason(address: string, code: number, ended: boolean, error?: Error): CloseReason {
  const orderly = code === CLOSE_NORMAL || code === CLOSE_GOING_AWAY;
  if (orderly && error === undefined) return { by: ended ? 'local' : 'remote', error: undefined };
  return {
    by: 'broken',
    error: error ?? connectionClosed(address, `the connection with ${address} broke (WebSocket close code ${code})`),
  };
}
