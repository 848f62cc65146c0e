import type { QuicServer, QuicServerSession } from '@currentspace/http3';
import { PacketRelay, usesRelay } from '../relay/packet-relay.js';
import type { PeerAddress } from '../session.js';
import { ConnectionNumbers } from './connection-numbers.js';
import { interceptEvents, serverConnection, threadOf } from './library-connection.js';
import { LIBRARY_EVENT, type LibraryEvent, LibrarySession } from './library-session.js';
import { Mailbox } from './mailbox.js';
import type { NativeListener, NativeSession } from './native-session.js';

/** A listener of @currentspace/http3, behind a relay where that is possible. */
export class LibraryListener implements NativeListener {
  #address: PeerAddress = { hostname: '', port: 0 };
  readonly #server: QuicServer;
  readonly #alpn: string;
  readonly #arrived = new Mailbox<NativeSession>();
  readonly #sessions = new Map<number, LibrarySession>();
  readonly #numbers: ConnectionNumbers;
  #relay: PacketRelay | undefined;
  #closing: Promise<void> | undefined;

  constructor(server: QuicServer, alpn: string) {
    this.#server = server;
    this.#alpn = alpn;
    interceptEvents(server, (event) => this.#handle(event));
    this.#numbers = new ConnectionNumbers(threadOf(server));
    server.on('session', (session: QuicServerSession) => this.#add(session));
    // Errors of connections that were never opened: port scans, broken packets.
    server.on('error', () => undefined);
  }

  get address(): PeerAddress {
    return this.#address;
  }

  /** Without the relay, a tainted connection can finish its handshake before this thread closes it. */
  get mayMisdeliver(): boolean {
    return this.#relay === undefined;
  }

  /** @param front An IP address and a port */
  async bind(front: PeerAddress): Promise<void> {
    if (!usesRelay(front.hostname)) {
      this.#address = await this.#bindLibrary(front);
      return;
    }
    const back = await this.#bindLibrary({ hostname: '127.0.0.1', port: 0 });
    const options = { front, back, isForBrowsers: this.#alpn === 'h3' };
    this.#relay = await PacketRelay.start(options, (only) => this.#numbers.taintedAddresses(only));
    this.#address = await this.#relay.bind();
  }

  async #bindLibrary({ hostname, port }: PeerAddress): Promise<PeerAddress> {
    const bound = await this.#server.listen(port, hostname);
    return { hostname: bound.address, port: bound.port };
  }

  accept(): Promise<NativeSession | undefined> {
    return this.#arrived.take();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close().finally(() => this.#numbers.stop());
    return this.#closing;
  }

  #handle(event: LibraryEvent): void {
    const { eventType, connHandle: number, meta } = event;
    const session = this.#sessions.get(number);
    session?.handle(event);
    if (eventType !== LIBRARY_EVENT.newSession && eventType !== LIBRARY_EVENT.sessionClose) return;
    // An earlier session with that number has ended, also if the library has not said so.
    session?.portClosed();
    this.#sessions.delete(number);
    if (eventType === LIBRARY_EVENT.sessionClose) this.#numbers.closed(number);
    else this.#numbers.opened(number, meta?.remoteAddr ?? '');
  }

  #add(session: QuicServerSession): void {
    session.on('error', () => undefined); // its close says the same
    if (this.#numbers.isTainted(session.connHandle)) return;
    const native = new LibrarySession(serverConnection(this.#server, session, this.#numbers), {
      side: 'server',
      alpn: this.#alpn,
      remoteAddress: { hostname: session.remoteAddress, port: session.remotePort },
      peerCertificates: chainOf(session),
    });
    this.#sessions.set(session.connHandle, native);
    if (this.#relay === undefined) this.#arrived.push(native);
    else void this.#addRelayed(native, this.#relay);
  }

  /** The session must not keep its alias, with which it would pass for a client on this computer. */
  async #addRelayed(session: LibrarySession, relay: PacketRelay): Promise<void> {
    const address = await relay.hold(session.remoteAddress.hostname, session.closed);
    if (address === undefined) return session.close(0, 'not the public port of this listener');
    session.remoteAddress = address;
    this.#arrived.push(session);
  }

  async #close(): Promise<void> {
    this.#arrived.end();
    for (const session of this.#sessions.values()) session.close(0, '');
    // The worker reports the ends of the sessions first, since its queue is ordered.
    await this.#server.close();
    await this.#relay?.close();
    for (const session of this.#sessions.values()) session.portClosed();
    this.#sessions.clear();
  }
}

/**
 * A certificate that TLS accepts but the platform cannot read counts as missing. Listeners that require one then refuse
 * the hello.
 */
function chainOf(session: Pick<QuicServerSession, 'getPeerCertificateChain'>): readonly Uint8Array[] {
  try {
    return session.getPeerCertificateChain().map((certificate) => new Uint8Array(certificate.raw));
  } catch {
    return [];
  }
}
