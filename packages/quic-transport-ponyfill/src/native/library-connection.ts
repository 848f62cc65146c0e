import type { QuicClientSession, QuicServer, QuicServerSession } from '@currentspace/http3';
import { messageOf, QuicError } from '../errors.js';
import { LIBRARY_EVENT, type LibraryEvent } from './library-session.js';
import type { LibraryConnection } from './library-stream.js';

/** Internal parts of the library's event loop that are used here. They are the same in all versions 0.9. */
interface EventLoop {
  streamSend(...args: readonly (number | Uint8Array | boolean)[]): number;
  streamClose(...args: readonly number[]): void;
  openStream?(): number;
}

/**
 * Events are handled before the library creates Duplex streams from them, which confuse the reset of one direction with
 * the end of both.
 */
interface Dispatching {
  _dispatchEvents(events: readonly LibraryEvent[]): void;
  _eventLoop: EventLoop | null;
}

/** Receives the library's events first. The library still gets the connection events that it needs itself. */
export function interceptEvents(source: QuicClientSession | QuicServer, handle: (event: LibraryEvent) => void): void {
  const dispatching = source as unknown as Dispatching;
  const original = dispatching._dispatchEvents.bind(source);
  dispatching._dispatchEvents = (events) => {
    for (const event of events) {
      const begins =
        event.eventType === LIBRARY_EVENT.newSession || event.eventType === LIBRARY_EVENT.handshakeComplete;
      if (begins) original([event]);
      handle(event);
      if (event.eventType === LIBRARY_EVENT.sessionClose) original([event]);
    }
  };
}

export function clientConnection(client: QuicClientSession): LibraryConnection {
  const loop = (): EventLoop | null => (client as unknown as Dispatching)._eventLoop;
  return {
    send: (id, bytes, fin) => loop()?.streamSend(id, asBuffer(bytes), fin) ?? 0,
    closeStream: (id, code) => loop()?.streamClose(id, code),
    openBidirectional: () => {
      try {
        return loop()?.openStream?.();
      } catch (error) {
        if (/StreamLimit/u.test(messageOf(error))) return undefined;
        throw new QuicError('ConnectionLost', `no stream could be opened: ${messageOf(error)}`, { cause: error });
      }
    },
    sendDatagram: (bytes) => client.sendDatagram(bytes),
    ping: () => void client.ping(),
    close: (code, reason) => client.close(code, reason),
  };
}

export function serverConnection(server: QuicServer, session: QuicServerSession): LibraryConnection {
  const handle = session.connHandle;
  const loop = (): EventLoop | null => (server as unknown as Dispatching)._eventLoop;
  return {
    send: (id, bytes, fin) => loop()?.streamSend(handle, id, asBuffer(bytes), fin) ?? 0,
    closeStream: (id, code) => loop()?.streamClose(handle, id, code),
    openBidirectional: undefined,
    sendDatagram: (bytes) => session.sendDatagram(bytes),
    ping: () => void session.ping(),
    close: async (code, reason) => session.close(code, reason),
  };
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
