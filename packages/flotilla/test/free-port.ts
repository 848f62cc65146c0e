import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** Below the ports of outgoing connections, which could take a port before its server, and of the end-to-end tests. */
let next = randomInt(30_000, 32_000);

/** A loopback port that is free now, and was not given out before. */
export async function freePort(): Promise<number> {
  const port = next++;
  const isFree = await new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
  return isFree ? port : await freePort();
}
