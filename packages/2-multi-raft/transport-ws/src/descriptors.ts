import { readFileSync } from 'node:fs';

/** One in five of the file descriptors that a process may have is reserved for files, but at most 64. */
const KEPT_PART = 5;
const KEPT_MAX = 64;
/** One in eight of the others is reserved for the connections between servers, but at most 256. */
const PEERS_PART = 8;
const PEERS_MAX = 256;

let connectionsEnd: number | undefined;

/**
 * Whether a newly accepted `net.Socket` uses one of the file descriptors reserved for files. A server that cannot open
 * a file has to stop, while a refused connection can be retried. The system assigns the lowest free number, so the
 * number of a new socket shows how many are in use.
 *
 * Always false where the runtime hides the number; Node on Linux shows it.
 */
export function hasLastDescriptor(socket: object): boolean {
  return descriptorOf(socket) >= descriptorsForConnections();
}

/** Like `hasLastDescriptor`, for a listener that other servers do not dial. It leaves some descriptors to those. */
export function hasPeerDescriptor(socket: object): boolean {
  return descriptorOf(socket) >= descriptorsForConnections() - descriptorsForPeers();
}

/**
 * The most clients that leave the descriptors of peers free, and as many again for files and HTTP. Infinity if unknown.
 */
export function descriptorsForClients(): number {
  return descriptorsForConnections() - 2 * descriptorsForPeers();
}

function descriptorsForPeers(): number {
  return Math.min(PEERS_MAX, Math.ceil(descriptorsForConnections() / PEERS_PART));
}

function descriptorsForConnections(): number {
  return (connectionsEnd ??= endOfConnections());
}

/** -1 where the runtime hides it. */
function descriptorOf(socket: object): number {
  const handle: unknown = Reflect.get(socket, '_handle');
  const descriptor: unknown = typeof handle === 'object' && handle !== null ? Reflect.get(handle, 'fd') : undefined;
  return typeof descriptor === 'number' ? descriptor : -1;
}

function endOfConnections(): number {
  if (process.platform !== 'linux' || 'deno' in process.versions) return Number.POSITIVE_INFINITY;
  try {
    const limit = Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
    return limit - Math.min(KEPT_MAX, Math.ceil(limit / KEPT_PART));
  } catch {
    // A sandbox may hide the file.
    return Number.POSITIVE_INFINITY;
  }
}
