import { toFlotillaError } from '@flotilla/errors/internal';
import type { Connection } from '@flotilla/transport';
import { decodeHello, type Hello } from '@flotilla/wire/internal';
import { GuestConnections } from './guest-connections.js';
import { unexpected } from './link-errors.js';
import type { MemberConnection } from './member-connection.js';
import type { PeerHellos } from './peer-hellos.js';
import type { PeerLinksOptions } from './peer-links-options.js';

/** Receives the accepted connections. */
export interface AcceptedConnectionsHost extends Pick<
  PeerLinksOptions,
  'runtime' | 'serve' | 'fetchTopology' | 'client'
> {
  readonly hellos: PeerHellos;
  /** Attaches to the connection of a node that claims to be a member. */
  attach(connection: Connection, hello: Hello): MemberConnection;
  /** Registers a verified member. */
  adopt(member: MemberConnection): void;
}

/**
 * Routes accepted connections by role: clients, nodes that want to join, members, and unknown peers that may be
 * members.
 */
export class AcceptedConnections {
  readonly #host: AcceptedConnectionsHost;
  readonly #guests: GuestConnections;

  constructor(host: AcceptedConnectionsHost) {
    this.#host = host;
    this.#guests = new GuestConnections(host.runtime);
  }

  accept(connection: Connection): void {
    const hello = decodeHello(connection.remoteHello);
    try {
      // The key may have been revoked since its hello.
      this.#host.hellos.validateKey(connection.remote, hello);
    } catch (error) {
      return connection.destroy(toFlotillaError(error));
    }
    if (hello.role === 'client') this.#host.client(this.#guests.track(connection));
    else if (hello.clusterId === undefined) this.#serveJoiner(this.#guests.track(connection), hello);
    else if (this.#host.hellos.isUnknownPeer(hello)) void this.#admitUnknownPeer(this.#host.attach(connection, hello));
    else this.#admit(connection, hello);
  }

  /** Breaks the connections of clients and joiners whose key is revoked. */
  closeRevoked(): void {
    this.#guests.revalidate((remote) => this.#host.hellos.validateKey(remote));
  }

  /** Validates the peer again, because the topology may have changed since its hello. */
  #admit(connection: Connection, hello: Hello): void {
    try {
      this.#host.hellos.validate(hello, connection.remote);
    } catch (error) {
      connection.destroy(toFlotillaError(error));
      return;
    }
    this.#host.adopt(this.#host.attach(connection, hello));
  }

  async #admitUnknownPeer(member: MemberConnection): Promise<void> {
    const { connection, hello } = member;
    try {
      await this.#host.fetchTopology?.((body, signal) => connection.request(body, { signal }), hello);
      this.#host.hellos.validate(hello, connection.remote);
      this.#host.adopt(member);
    } catch {
      // The refusal was already reported as an event. A real member will dial again.
      await connection.close();
    }
  }

  #serveJoiner(connection: Connection, hello: Hello): void {
    const { remote } = connection;
    const misuse = unexpected(remote.address, 'has not joined, and may only ask to join');
    connection.attach({
      frames: () => connection.destroy(misuse),
      request: (body, signal) => this.#host.serve({ node: 0, hello, remote }, body, signal),
      stream: (stream) => stream.abort(misuse),
      drained: () => undefined,
      closed: () => undefined,
    });
  }
}
