import { toFlotillaError } from '@flotilla/errors/internal';
import type { Connection, RemoteIdentity } from '@flotilla/transport';

/** The open connections of clients and joiners that have shown a certificate, so that a revocation can end them. */
export class GuestConnections {
  readonly #open = new Set<Connection>();

  /** Returns the connection to use in its place: only the code that attaches to one learns of its end. */
  track(connection: Connection): Connection {
    const { remote, remoteHello, dialled } = connection;
    if (remote.tls === undefined) return connection;
    return {
      remote,
      remoteHello,
      dialled,
      attach: (events) => {
        this.#open.add(connection);
        connection.attach({
          frames: (frames) => events.frames(frames),
          request: (body, signal) => events.request(body, signal),
          stream: (stream) => events.stream(stream),
          drained: () => events.drained(),
          closed: (reason) => {
            this.#open.delete(connection);
            events.closed(reason);
          },
        });
      },
      sendFrame: (frame, priority) => connection.sendFrame(frame, priority),
      sendFrameNow: (frame, priority) =>
        connection.sendFrameNow?.(frame, priority) ?? connection.sendFrame(frame, priority),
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
    for (const connection of this.#open) {
      try {
        validate(connection.remote);
      } catch (error) {
        connection.destroy(toFlotillaError(error));
      }
    }
  }
}
