import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** Below the ports of outgoing connections. Those could take a port while its server starts or restarts. */
const [PORT_MIN, PORT_END] = [12_000, 17_000];
const TRIES_MAX = 1_000;

/** A port that was given out may not be in use yet, so the search never goes back. */
let next = randomInt(PORT_MIN, PORT_END);

/** Loopback ports that are free now. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries++) {
    if (tries === TRIES_MAX) throw new Error(`found no free port below ${next}`);
    const port = next++;
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
