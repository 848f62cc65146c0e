import type { WebSocketLike } from './web-socket-message-socket.js';

/**
 * Under Vitest's jsdom, the WebSocket is Node's, but creates its events with jsdom's class, and its own `dispatchEvent`
 * refuses them. This passes such events to the socket's handlers.
 */
export function acceptingForeignEvents(socket: WebSocketLike): WebSocketLike {
  const { dispatchEvent } = socket as Partial<EventTarget>;
  if (dispatchEvent === undefined) return socket;
  return Object.assign(socket, {
    dispatchEvent(event: Event): boolean {
      try {
        return dispatchEvent.call(socket, event);
      } catch {
        // The errors of handlers never come out of a dispatch, so none has run.
        (Reflect.get(socket, `on${event.type}`) as ((event: Event) => void) | null)?.(event);
        return true;
      }
    },
  });
}
