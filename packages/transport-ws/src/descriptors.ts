import { readFileSync } from 'node:fs';

/** One in five of the file descriptors that a process may have is reserved for files, but at most 64. */
const KEPT_PART = 5;
const KEPT_MAX = 64;

let connectionsEnd: number | undefined;

/**
 * Whether a newly accepted `net.Socket` uses one of the file descriptors reserved for files. A server that cannot open
 * a file has to stop, while a refused connection can be retried. The system assigns the lowest free number, so the
 * number of a new socket shows how many are in use.
 *
 * Always false where the runtime hides the number; Node on Linux shows it.
 */
export function hasLastDescriptor(socket: object): boolean {
  const handle: unknown = Reflect.get(socket, '_handle');
  const descriptor: unknown = typeof handle === 'object' && handle !== null ? Reflect.get(handle, 'fd') : undefined;
  if (typeof descriptor !== 'number') return false;
  connectionsEnd ??= endOfConnections();
  return descriptor >= connectionsEnd;
}

function endOfConnections(): number {
  if (process.platform !== 'linux' || 'deno' in process.versions) return Number.POSITIVE_INFINITY;
  const limit = Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  return limit - Math.min(KEPT_MAX, Math.ceil(limit / KEPT_PART));
}
