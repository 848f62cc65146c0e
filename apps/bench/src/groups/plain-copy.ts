import { createReadStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import type { ConnectionEvents, Handshake, IncomingStream } from '@flotilla/transport';
import { webSocketTransport } from '@flotilla/transport-ws';

const READ_BYTES = 1024 * 1024;

/** Accepts every peer, as authentication is not measured. */
const handshake: Handshake = {
  hello: () => Uint8Array.of(1),
  verify: () => undefined,
  refusal: (error) => new TextEncoder().encode(String(error)),
  refused: (bytes) => new Error(new TextDecoder().decode(bytes)),
};

/** A copy uses only one stream, from the sender to the receiver. */
const IGNORED: ConnectionEvents = {
  frames: () => undefined,
  request: (body) => Promise.resolve(body),
  stream: () => undefined,
  drained: () => undefined,
  closed: () => undefined,
};

/** Writes each stream that arrives to the file, durably. Resolves to the address for `sendCopy`. */
export async function receiveCopies(path: string): Promise<string> {
  const stream = (incoming: IncomingStream): void => {
    void writeFile(path, incoming, { flush: true }).then(() => incoming.answer(new Uint8Array(0)));
  };
  const listener = await webSocketTransport({ runtime }).listen('ws://127.0.0.1:0', {
    handshake,
    accept: (connection) => connection.attach({ ...IGNORED, stream }),
  });
  return listener.address;
}

/** Sends a file over the transport of snapshots, without checksums. */
export async function sendCopy(path: string, address: string): Promise<void> {
  await using transport = webSocketTransport({ runtime });
  const connection = await transport.dial(address, { handshake });
  connection.attach(IGNORED);
  const stream = await connection.openStream(new Uint8Array(0));
  for await (const chunk of createReadStream(path, { highWaterMark: READ_BYTES })) await stream.write(chunk as Buffer);
  await stream.finish();
}
