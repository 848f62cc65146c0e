import type { TLSSocket } from 'node:tls';

interface ReadingHandle {
  readStart(): number;
  readStop(): number;
}

/** The inside of a TLS socket. Only Deno has the handle of TCP there. */
interface TlsHandle extends ReadingHandle {
  readonly _nativeTcpHandle?: ReadingHandle;
}

/**
 * Makes a paused TLS socket stop reading from TCP, as it does on Node. Deno 2.9 goes on reading: it buffers without a
 * limit, and loses the end of a peer that closes in that time. It has no public means to prevent this.
 */
export function passPausesToTcp(socket: TLSSocket): void {
  const tls = Reflect.get(socket, '_handle') as TlsHandle | null;
  const tcp = tls?._nativeTcpHandle;
  if (tls === null || tcp === undefined) return;
  const [start, stop] = [tls.readStart.bind(tls), tls.readStop.bind(tls)];
  tls.readStart = () => {
    // This comes first, since `start` delivers what was buffered, and that can pause the socket again.
    tcp.readStart();
    return start();
  };
  tls.readStop = () => {
    tcp.readStop();
    return stop();
  };
}
