// A module that a server process loads before its program. It redirects connections on the loopback address to the
// proxies of this member. The program does not notice, and all members use the same addresses.
import { Socket } from 'node:net';

const dials = new Map(Object.entries(JSON.parse(process.env['NEMESIS_DIALS'] ?? '{}') as Record<string, number>));
delete process.env['NEMESIS_DIALS'];

/** The first argument of `connect`: options, or Node's internal list of options and a callback. */
type ConnectArgument = Record<string, unknown> | [Record<string, unknown>, ...unknown[]];

const isOptions = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

function redirect(options: Record<string, unknown>): void {
  const proxy = dials.get(String(options['port']));
  if (proxy !== undefined) options['port'] = proxy;
}

// All modules open connections with this method.
const prototype = Socket.prototype as unknown as { connect(this: Socket, ...args: unknown[]): Socket };
const { connect } = prototype;
prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
  const first = args[0] as ConnectArgument | undefined;
  if (Array.isArray(first)) redirect(first[0]);
  else if (isOptions(first)) redirect(first);
  return connect.apply(this, args);
};
