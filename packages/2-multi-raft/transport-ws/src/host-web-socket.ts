import type { WebSocketLike } from './browser-message-socket.js';

type WebSocketClass = new (url: string, protocols: readonly string[]) => WebSocketLike & EventTarget;

interface Host {
  readonly WebSocket?: WebSocketClass;
  /** Set by Vitest. */
  readonly jsdom?: unknown;
  readonly process?: { getBuiltinModule?(name: 'node:http'): { readonly WebSocket?: WebSocketClass } };
}

/**
 * The web's WebSocket, if the host has one. Vitest puts jsdom's `Event` among Node's globals. jsdom's WebSocket then
 * throws on its own events, where nobody can catch it. So does Node's, but that can be mended.
 */
export function hostWebSocket(): WebSocketClass | undefined {
  const host = globalThis as unknown as Host;
  const ofNode = host.jsdom === undefined ? undefined : host.process?.getBuiltinModule?.('node:http').WebSocket;
  if (ofNode === undefined) return host.WebSocket;
  return class extends ofNode {
    override dispatchEvent(event: Event): boolean {
      (Reflect.get(this, `on${event.type}`) as ((event: Event) => void) | null)?.(event);
      return true;
    }
  };
}
