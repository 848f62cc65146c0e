import { createReadStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import type { IncomingStream } from '@flotilla/transport';
import { webSocketTransport } from '@flotilla/transport-ws';
import { openHandshake as handshake, serverEvents } from '../transports/connection-wire.js';

const READ_BYTES = 1024 * 1024;

/** Writes each stream that arrives to the file, durably. Resolves to the address for `sendCopy`. */
export async function receiveCopies(path: string): Promise<string> {
  const stream = (incoming: IncomingStream): void => {
    void writeFile(path, incoming, { flush: true }).then(() => incoming.answer(new Uint8Array(0)));
  };
  const listener = await webSocketTransport({ runtime }).listen('ws://127.0.0.1:0', {
    handshake,
    accept: (connection) => connection.attach({ ...serverEvents(connection), stream }),
  });
  return listener.address;
}

/** Sends a file over the transport of snapshots, without checksums. */
export async function sendCopy(path: string, address: string): Promise<void> {
  await using transport = webSocketTransport({ runtime });
  const connection = await transport.dial(address, { handshake });
  connection.attach(serverEvents(connection));
  const stream = await connection.openStream(new Uint8Array(0));
  for await (const chunk of createReadStream(path, { highWaterMark: READ_BYTES })) await stream.write(chunk as Buffer);
  await stream.finish();
}
