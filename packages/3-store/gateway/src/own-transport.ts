import { OWN_ADDRESS } from '@flotilla/client/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { connectionClosed, invalidArgument } from '@flotilla/errors/internal';
import type { KvEndpoint } from '@flotilla/kv/endpoint';
import { internalsOf } from '@flotilla/kv/internal/endpoint';
import type { CloseReason, Connection, ConnectionEvents, RemoteIdentity, Transport } from '@flotilla/transport';
import { encodeHello, levelCapabilities, SERVING_LEVEL, WIRE_VERSIONS } from '@flotilla/wire/internal';

const RESOLVED = Promise.resolve();
const NEVER = new AbortController().signal;

/** Reaches an endpoint in this process without a socket. */
export function ownTransport(node: ClusterNode, endpoint: KvEndpoint): Transport {
  return {
    schemes: ['own:'],
    listen: () => Promise.reject(invalidArgument('address', 'this transport only dials')),
    dial: async (_address, { handshake }) => {
      const client = new OwnConnection(helloOf(node), true);
      const server = new OwnConnection(handshake.hello(), false);
      handshake.verify(client.remoteHello, client.remote);
      [client.other, server.other] = [server, client];
      internalsOf(endpoint).accept(server);
      if (client.isClosed) throw connectionClosed(OWN_ADDRESS, 'this server is stopping');
      return client;
    },
    close: () => RESOLVED,
    [Symbol.asyncDispose]: () => RESOLVED,
  };
}

function helloOf({ clusterId, nodeId }: ClusterNode): Uint8Array {
  return encodeHello({
    role: 'peer',
    versions: WIRE_VERSIONS,
    clusterId,
    nodeId,
    incarnation: undefined,
    clusterEpoch: 0,
    hostEpoch: 0,
    addresses: [OWN_ADDRESS],
    capabilities: levelCapabilities(SERVING_LEVEL),
  });
}

/** One end of a connection. The other end takes each frame in the next microtask, so nothing queues. */
class OwnConnection implements Connection {
  readonly remote: RemoteIdentity = { address: OWN_ADDRESS, tls: undefined, loopback: true };
  readonly queued = { frames: 0, bytes: 0 };
  readonly remoteHello: Uint8Array;
  readonly dialled: boolean;
  other: OwnConnection = this;
  isClosed = false;
  #events: ConnectionEvents | undefined;

  constructor(remoteHello: Uint8Array, dialled: boolean) {
    this.remoteHello = remoteHello;
    this.dialled = dialled;
  }

  attach(events: ConnectionEvents): void {
    this.#events = events;
  }

  sendFrame(frame: Uint8Array): boolean {
    // The program gets views of an answer, whose array must not hold the frames of other connections.
    const own = this.dialled ? frame : frame.slice();
    if (!this.isClosed) void RESOLVED.then(() => this.other.#events?.frames([own]));
    return true;
  }

  request(body: Uint8Array, { signal = NEVER }: { readonly signal?: AbortSignal } = {}): Promise<Uint8Array> {
    const reply = this.isClosed ? undefined : this.other.#events?.request(body, signal);
    return reply ?? Promise.reject(connectionClosed(OWN_ADDRESS, 'this server is stopping'));
  }

  openStream(): Promise<never> {
    return Promise.reject(invalidArgument('stream', 'not part of the protocol'));
  }

  close(): Promise<void> {
    this.destroy();
    return RESOLVED;
  }

  destroy(error?: Error): void {
    this.#end({ by: 'local', error });
    this.other.#end({ by: 'remote', error });
  }

  #end(reason: CloseReason): void {
    if (this.isClosed) return;
    this.isClosed = true;
    void RESOLVED.then(() => this.#events?.closed(reason));
  }
}
