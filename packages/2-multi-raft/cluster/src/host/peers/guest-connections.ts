import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { Connection, RemoteIdentity } from '@flotilla/transport';

/**
 * A refused connection stays so long for the answers to its running requests (ms). An operator may remove a member with
 * the certificate of that member, and must still learn that the removal is complete.
 */
const LAST_ANSWERS_MS = 250;

interface Guest {
  readonly connection: Connection;
  runningRequests: number;
  /** Once it is set, only the answers to running requests pass. */
  refusal?: FlotillaError;
  timer?: Timer;
}

/** The open connections of clients and joiners that have shown a certificate, so that a revocation can end them. */
export class GuestConnections {
  readonly #runtime: Runtime;
  readonly #open = new Set<Guest>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns the connection to use in its place: only the code that attaches to one learns of its end. */
  track(connection: Connection): Connection {
    const { remote, remoteHello, dialled } = connection;
    if (remote.tls === undefined) return connection;
    const guest: Guest = { connection, runningRequests: 0 };
    return {
      remote,
      remoteHello,
      dialled,
      attach: (events) => {
        this.#open.add(guest);
        connection.attach({
          frames: (frames) => {
            if (guest.refusal === undefined) events.frames(frames);
          },
          request: async (body, signal) => {
            if (guest.refusal !== undefined) throw guest.refusal;
            guest.runningRequests++;
            try {
              return await events.request(body, signal);
            } finally {
              guest.runningRequests--;
            }
          },
          stream: (stream) => events.stream(stream),
          drained: () => events.drained(),
          closed: (reason) => {
            this.#open.delete(guest);
            guest.timer?.cancel();
            events.closed(reason);
          },
        });
      },
      sendFrame: (frame, priority) => guest.refusal !== undefined || connection.sendFrame(frame, priority),
      sendFrameNow: (frame, priority) =>
        guest.refusal !== undefined ||
        (connection.sendFrameNow?.(frame, priority) ?? connection.sendFrame(frame, priority)),
      flow: connection.flow,
      get queued() {
        return connection.queued;
      },
      request: (body, options) => connection.request(body, options),
      openStream: (header, options) => connection.openStream(header, options),
      close: () => connection.close(),
      destroy: (error) => connection.destroy(error),
    };
  }

  /** Breaks each connection for which `validate` throws. */
  revalidate(validate: (remote: RemoteIdentity) => void): void {
    for (const guest of this.#open) {
      try {
        if (guest.refusal === undefined) validate(guest.connection.remote);
      } catch (error) {
        this.#refuse(guest, toFlotillaError(error));
      }
    }
  }

  #refuse(guest: Guest, refusal: FlotillaError): void {
    guest.refusal = refusal;
    const end = (): void => guest.connection.destroy(refusal);
    if (guest.runningRequests === 0) end();
    else guest.timer = this.#runtime.setTimer(LAST_ANSWERS_MS, end);
  }
}
