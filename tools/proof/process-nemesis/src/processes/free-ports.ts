import { createServer, type Server } from 'node:net';

// The port of a killed server is unbound until its restart. To keep other runs away from it, ports come in blocks: a
// process owns a block while it listens on the block's first port. The range is below the ports of outgoing
// connections, and above the range of the server's end-to-end tests.
const FIRST_PORT = 28_000;
const BLOCK_SIZE = 20;
const BLOCKS = 200;

/** Distinct free ports of the loopback address, reserved until this process ends. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let block = 0; block < BLOCKS; block++) {
    const first = FIRST_PORT + block * BLOCK_SIZE;
    const guard = await listenOn(first);
    if (guard === undefined) continue;
    guard.unref();
    for (let port = first + 1; port < first + BLOCK_SIZE; port++) {
      await using probe = await listenOn(port);
      if (probe !== undefined) ports.push(port);
      if (ports.length === count) return ports;
    }
  }
  throw new Error(`found only ${ports.length} of ${count} free ports from ${FIRST_PORT} on`);
}

/** Undefined if the port is taken. */
async function listenOn(port: number): Promise<Server | undefined> {
  return await new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server));
  });
}
