// Finds ports for servers that start a while later.
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** Below the ports of outgoing connections. One of those, as of npm or curl, could take a port before its server. */
const [PORT_MIN, PORT_END] = [12_000, 30_000];
const TRIES_MAX = 1_000;

/** The first of `count` consecutive loopback ports that are free now. */
export async function freePorts(count) {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const first = randomInt(PORT_MIN, PORT_END);
    const found = await Promise.all(Array.from({ length: count }, (_, at) => isFree(first + at)));
    if (found.every(Boolean)) return first;
  }
  throw new Error(`found no ${count} free ports between ${PORT_MIN} and ${PORT_END}`);
}

function isFree(port) {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
