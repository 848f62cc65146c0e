// Whole messages over a stream of bytes: each one follows its length, which takes four bytes.
import { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import type { CloseReason, RemoteIdentity } from 'flotilla';
import { isLoopbackAddress, MESSAGE_BYTES_MAX, type MessageSocket, type MessageSocketEvents } from 'flotilla/parts';

/** Stands in place of a length. TCP alone does not tell an orderly end from the death of the other process. */
const GOODBYE = 0xffff_ffff;

export class TcpSocket implements MessageSocket {
  readonly remote: RemoteIdentity;
  unsentBytes = 0;
  readonly #socket: Socket;
  #events: MessageSocketEvents | undefined;
  /** The length of the message that is arriving. */
  #length: number | undefined;
  #reason: CloseReason | undefined;

  constructor(socket: Socket, address: string) {
    this.remote = { address, tls: undefined, loopback: isLoopbackAddress(socket.remoteAddress ?? '') };
    this.#socket = socket.setNoDelay();
    socket.on('error', (error) => this.destroy(error));
    socket.on('readable', () => this.#read());
    socket.on('close', () =>
      this.#events?.closed(this.#reason ?? { by: 'broken', error: new Error('the other side is gone') }),
    );
  }

  /** Flotilla calls this in the turn in which it gets the socket, so no event is missed. */
  attach(events: MessageSocketEvents): void {
    this.#events = events;
  }

  send(message: Uint8Array): void {
    if (!this.#socket.writable) return;
    this.unsentBytes += message.length;
    this.#socket.write(Buffer.concat([header(message.length), message]), () => {
      this.unsentBytes -= message.length;
      if (!this.#socket.destroyed) this.#events?.sent();
    });
  }

  end(): void {
    this.#reason ??= { by: 'local', error: undefined };
    if (this.#socket.writable) this.#socket.end(header(GOODBYE));
    this.#socket.setTimeout(1_000, () => this.#socket.destroy());
  }

  destroy(error: Error): void {
    this.#reason ??= { by: 'broken', error };
    this.#socket.destroy();
  }

  #read(): void {
    while (!this.#socket.destroyed) {
      this.#length ??= this.#take(4)?.readUInt32LE();
      if (this.#length === undefined) return;
      if (this.#length === GOODBYE) {
        this.#reason ??= { by: 'remote', error: undefined };
        return void this.#socket.destroy();
      }
      if (this.#length === 0 || this.#length > MESSAGE_BYTES_MAX)
        return this.destroy(new Error(`invalid length of a message: ${this.#length}`));
      const message = this.#take(this.#length);
      if (message === undefined) return;
      this.#length = undefined;
      this.#events?.message(new Uint8Array(message.buffer, message.byteOffset, message.length));
    }
  }

  /** A stream returns null until it has that many bytes, and fewer at its end. */
  #take(length: number): Buffer | undefined {
    const bytes = this.#socket.read(length) as Buffer | null;
    return bytes?.length === length ? bytes : undefined;
  }
}

function header(length: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(length);
  return bytes;
}
