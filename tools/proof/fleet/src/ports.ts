import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { type Server, createServer } from 'node:net';

// A port is unbound before its server starts, and again while a test has killed that server. To keep all other
// runs on this computer away from it, ports come in blocks: a process owns a block while it listens on the block's
// first port. The range lies below the ports that the system gives to outgoing connections. Port 10080, which `fetch`
// and browsers refuse, is such a first port and so is never given out.
const FIRST_PORT = 10_000;
const BLOCK_SIZE = 40;
const BLOCKS = 560;

/** Half of the blocks lie ahead, so that the ports of one process ascend and its first server is the smallest seed. */
let nextBlock = randomInt(BLOCKS / 2);
let unused: number[] = [];
let lastRequest: Promise<unknown> = Promise.resolve();

/** Consecutive ports of the loopback address, free for TCP and UDP, and reserved until this process ends. */
export async function freePorts(count: number): Promise<number[]> {
  if (count >= BLOCK_SIZE) throw new RangeError(`count must be below ${BLOCK_SIZE}, got ${count}`);
  // Concurrent tests take turns.
  const request = lastRequest.then(async () => await take(count));
  lastRequest = request.catch(() => undefined);
  return await request;
}

/** One port, reserved like those of `freePorts`. */
export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}

async function take(count: number): Promise<number[]> {
  for (;;) {
    if (unused.length < count) unused = await claimBlock();
    const ports = unused.splice(0, count);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
}

async function claimBlock(): Promise<number[]> {
  for (let tried = 0; tried < BLOCKS; tried++) {
    const first = FIRST_PORT + (nextBlock++ % BLOCKS) * BLOCK_SIZE;
    const guard = await listenOn(first);
    if (guard === undefined) continue;
    guard.unref();
    return Array.from({ length: BLOCK_SIZE - 1 }, (_, place) => first + 1 + place);
  }
  throw new Error(`all ${BLOCKS} blocks of ports are taken`);
}

/** Undefined if the port is taken. */
async function listenOn(port: number): Promise<Server | undefined> {
  return await new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) =>
      // Windows answers EACCES for the ports that it keeps for itself.
      error.code === 'EADDRINUSE' || error.code === 'EACCES' ? resolve(undefined) : reject(error),
    );
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server));
  });
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenOn(port);
  if (server === undefined) return false;
  await server[Symbol.asyncDispose]();
  await using socket = createSocket('udp4');
  return await new Promise((resolve) => {
    socket.once('error', () => resolve(false));
    socket.bind(port, '127.0.0.1', () => resolve(true));
  });
}

/** Holds ports as another program would. */
export async function occupy(ports: readonly number[]): Promise<AsyncDisposable> {
  const held: Server[] = [];
  for (const port of ports) {
    const server = await listenOn(port);
    if (server === undefined) throw new Error(`port ${port} is taken already`);
    held.push(server);
  }
  return {
    [Symbol.asyncDispose]: async () => {
      for (const server of held) await server[Symbol.asyncDispose]();
    },
  };
}
