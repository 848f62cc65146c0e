import { ClientFrameWriter, readServerFrame, type ServerMessage } from '@flotilla/protocol';
import type { CloseReason, Connection, ConnectionEvents, OutgoingStream, RemoteIdentity } from '@flotilla/transport';
import { ClientCapability, encodeHello, WIRE_VERSIONS } from '@flotilla/wire/internal';

/** The server's end of a connection to the test: frames go in through `send`, and come out in `received`. */
export class FakeConnection implements Connection {
  readonly remote: RemoteIdentity = { address: 'mem://client', tls: undefined, loopback: true };
  readonly remoteHello = encodeHello({
    role: 'client',
    versions: WIRE_VERSIONS,
    clusterId: undefined,
    nodeId: 0,
    incarnation: undefined,
    clusterEpoch: 0,
    hostEpoch: 0,
    addresses: [],
    capabilities: [0, ClientCapability.backsUpDatabases],
  });
  readonly dialled = false;
  readonly received: ServerMessage[] = [];
  frames = 0;
  /** Rejects frames, as a full queue does. */
  full = false;
  destroyed: Error | undefined;
  #events: ConnectionEvents | undefined;

  attach(events: ConnectionEvents): void {
    this.#events = events;
  }

  sendFrame(frame: Uint8Array): boolean {
    if (this.full) return false;
    this.frames++;
    readServerFrame(frame, (message) => this.received.push(message));
    return true;
  }

  get queued(): { readonly frames: number; readonly bytes: number } {
    return { frames: 0, bytes: 0 };
  }

  request(): Promise<Uint8Array> {
    return Promise.reject(new Error('the server asks nothing'));
  }

  openStream(): Promise<OutgoingStream> {
    return Promise.reject(new Error('the server opens no streams'));
  }

  close(): Promise<void> {
    this.end({ by: 'local', error: undefined });
    return Promise.resolve();
  }

  destroy(error: Error): void {
    if (this.destroyed !== undefined) return;
    this.destroyed = error;
    this.end({ by: 'broken', error });
  }

  /** Sends the messages that `write` writes, as one frame. */
  send(write: (writer: ClientFrameWriter) => void): void {
    const writer = new ClientFrameWriter();
    write(writer);
    this.#events?.frames([writer.take()!]);
  }

  /** Sends bytes as they are. */
  sendBytes(frame: Uint8Array): void {
    this.#events?.frames([frame]);
  }

  ask(body: Uint8Array): Promise<Uint8Array> {
    return this.#events!.request(body, new AbortController().signal);
  }

  /** Signals that the queue has drained. */
  drain(): void {
    this.full = false;
    this.#events?.drained();
  }

  end(reason: CloseReason): void {
    this.#events?.closed(reason);
  }

  /** The messages received for an id, in order. */
  about(id: number): ServerMessage[] {
    return this.received.filter((message) => message.id === id);
  }
}
