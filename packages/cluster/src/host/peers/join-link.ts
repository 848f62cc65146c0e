import type { Connection } from '@flotilla/transport';
import { decodeHello, type Hello } from '@flotilla/wire';
import { unexpected } from './link-errors.js';
import type { PeerHellos } from './peer-hellos.js';
import type { PeerTransports } from './peer-transports.js';

/** A connection for join requests only. */
export interface JoinLink {
  readonly address: string;
  readonly hello: Hello;
  request(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  close(): void;
}

/**
 * Dials a possibly unknown node to probe it or to join. If it is this node itself, the hello has the same incarnation.
 *
 * @throws Unreachable, Timeout, Aborted, or the node's refusal
 */
export async function openJoinLink(
  address: string,
  signal: AbortSignal,
  via: { readonly transports: PeerTransports; readonly hellos: PeerHellos },
): Promise<JoinLink> {
  const handshake = via.hellos.probing((hello, remote) => {
    if (hello.role !== 'peer') throw unexpected(remote.address, 'is not a node of a cluster');
  });
  const connection: Connection = await via.transports.dial(address, signal, handshake);
  connection.attach({
    frames: () => connection.destroy(unexpected(address, 'sends frames to a node that has not joined')),
    request: () => Promise.reject(unexpected(address, 'asks a node that has not joined')),
    stream: (stream) => stream.abort(unexpected(address, 'streams to a node that has not joined')),
    drained: () => undefined,
    closed: () => undefined,
  });
  return {
    address,
    hello: decodeHello(connection.remoteHello),
    request: (body, requestSignal) => connection.request(body, { signal: requestSignal }),
    close: () => void connection.close(),
  };
}
