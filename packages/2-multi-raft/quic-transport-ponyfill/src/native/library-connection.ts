import { setImmediate } from 'node:timers/promises';
import type { QuicClientSession, QuicServer, QuicServerSession } from '@currentspace/http3';
import { messageOf, QuicError } from '../errors.js';
import type { ConnectionNumbers, LibraryThread } from './connection-numbers.js';
import { LIBRARY_EVENT, type LibraryEvent } from './library-session.js';
import type { LibraryConnection } from './library-stream.js';

/** The first turn has already begun, and Deno needs one more to pass a task on. */
const TURNS = 3;
/** Node passes on at most this many calls of another thread in one turn. */
const BATCHES_PER_TURN = 1_000;
/** The library waits longer than this for an answer of its thread, in ms. */
const ANSWER_MS_MAX = 500;

/** Internal parts of the library's event loop that are used here. They are the same in all versions 0.9. */
interface EventLoop {
  streamSend(...args: readonly (number | Uint8Array | boolean)[]): number;
  streamClose(...args: readonly number[]): void;
  openStream?(): number;
  closeSession?(number: number, code: number, reason: string): void;
  getSessionMetrics(...args: readonly number[]): unknown;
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

export function serverConnection(
  server: QuicServer,
  session: QuicServerSession,
  numbers: Pick<ConnectionNumbers, 'commanded'>,
): LibraryConnection {
  const handle = session.connHandle;
  const loop = (): EventLoop | null => (server as unknown as Dispatching)._eventLoop;
  const command = <T>(result: T): T => (numbers.commanded(handle), result);
  return {
    send: (id, bytes, fin) => command(loop()?.streamSend(handle, id, asBuffer(bytes), fin) ?? 0),
    closeStream: (id, code) => command(loop()?.streamClose(handle, id, code)),
    openBidirectional: undefined,
    sendDatagram: (bytes) => command(session.sendDatagram(bytes)),
    ping: () => void command(session.ping()),
    close: async (code, reason) => command(session.close(code, reason)),
  };
}

/** The thread of a listener. Call it after `interceptEvents`. */
export function threadOf(server: QuicServer): LibraryThread {
  const dispatching = server as unknown as Dispatching;
  const dispatch = dispatching._dispatchEvents.bind(server);
  let batches = 0;
  dispatching._dispatchEvents = (events) => {
    batches++;
    dispatch(events);
  };
  return {
    close: (number) => dispatching._eventLoop?.closeSession?.(number, 0, ''),
    turn: () => setImmediate(),
    async caughtUp() {
      while (!hasAnswered(dispatching._eventLoop)) await setImmediate();
      // The events are in this thread's queue now, which each whole turn of the event loop empties, unless it is long.
      do {
        batches = 0;
        for (let turn = 0; turn < TURNS; turn++) await setImmediate();
      } while (batches >= BATCHES_PER_TURN);
    },
  };
}

/**
 * Asks the thread a question, and blocks until it answers. It takes commands in order, and only when it has queued the
 * events of its last round.
 */
function hasAnswered(loop: EventLoop | null): boolean {
  const askedAtMs = performance.now();
  try {
    loop?.getSessionMetrics(0);
    return true;
  } catch {
    // The error is the same if there is no such connection, and if the library has given up waiting.
    return performance.now() - askedAtMs < ANSWER_MS_MAX;
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
