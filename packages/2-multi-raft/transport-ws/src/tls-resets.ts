import type { TLSSocket } from 'node:tls';

interface ConnectedHandle {
  /** Returns 0, or the code of an error. */
  getpeername?(address: object): number;
}

/**
 * Destroys a socket whose end was really a reset. If Node's TLS meets the reset in a write of its own, such as that of
 * a session ticket, it reports a plain end, and later writes never finish. A peer that has only stopped sending still
 * has an address. `remoteAddress` cannot show that, since it is cached.
 */
export function destroyAfterReset(socket: TLSSocket): void {
  socket.once('end', () => {
    const handle = Reflect.get(socket, '_handle') as ConnectedHandle | null;
    if ((handle?.getpeername?.({}) ?? 0) < 0) socket.destroy();
  });
}
