import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

/** Bytes passed between a process and a socket or a file. */
export interface IoEvent {
  readonly kind: 'received' | 'sent' | 'write' | 'durable';
  /** By `machineMicros`. */
  readonly at: number;
  readonly bytes: number;
  /** The two ports of a connection, which are the same at both ends. Empty for a file. */
  readonly link: string;
}

type Around = (self: unknown, args: readonly unknown[], call: () => unknown) => unknown;

/** A clock that all processes of the machine share, in µs. */
export function machineMicros(): number {
  return Number(process.hrtime.bigint()) / 1_000;
}

/** Records the traffic of this process's sockets, and its writes to files. */
export async function recordIo(seconds: number): Promise<readonly IoEvent[]> {
  const events: IoEvent[] = [];
  const onSocket =
    (kind: IoEvent['kind']): Around =>
    (socket, [data], call) => {
      const { localPort = 0, remotePort = 0 } = socket as Socket;
      const link = `${Math.min(localPort, remotePort)}-${Math.max(localPort, remotePort)}`;
      if (data instanceof Uint8Array) events.push({ kind, at: machineMicros(), bytes: data.length, link });
      return call();
    };
  const noteFile = (kind: IoEvent['kind']): void => void events.push({ kind, at: machineMicros(), bytes: 0, link: '' });
  const onFile: Around = (_file, _args, call) => {
    noteFile('write');
    const result = call();
    if (result instanceof Promise) return result.finally(() => noteFile('durable'));
    noteFile('durable');
    return result;
  };
  // Node does not export the class of open files.
  await using file = await fs.promises.open(process.execPath);
  using _received = intercept(Socket.prototype, 'push', onSocket('received'));
  using _sent = intercept(Socket.prototype, 'write', onSocket('sent'));
  using _pooled = intercept(Object.getPrototypeOf(file) as object, 'write', onFile);
  using _blocking = intercept(fs, 'writeSync', onFile);
  await delay(1_000 * seconds);
  return events;
}

function intercept(owner: object, name: string, around: Around): Disposable {
  const original = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
  const install = (method: typeof original): void => {
    Reflect.set(owner, name, method);
    syncBuiltinESMExports();
  };
  install(function (this: unknown, ...args) {
    return around(this, args, () => original.apply(this, args));
  });
  return { [Symbol.dispose]: () => install(original) };
}
