import type { ClientOptions } from '@flotilla/client';
import { unreachable } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';

const FRONT = 'mem://front:1';
/** The load balancer keeps to one server for this long, so that a client does not soon find all (virtual ms). */
const STICKY_MS = 10_000;

/** Options for a client that reaches only a load balancer, which leads to one server at a time. */
export function behindOneAddress(
  inner: Transport,
  servers: readonly string[],
  runtime: Runtime,
): Pick<ClientOptions, 'endpoints' | 'transports'> {
  let server = '';
  let until = -Infinity;
  const dial: Transport['dial'] = async (address, options) => {
    if (address !== FRONT) throw unreachable(address, 'a private address');
    if (runtime.now() >= until) {
      server = servers[Math.floor(runtime.random() * servers.length)] as string;
      until = runtime.now() + STICKY_MS;
    }
    return inner.dial(server, options).catch((error: unknown) => {
      until = -Infinity;
      throw error;
    });
  };
  const close = (): Promise<void> => inner.close();
  const listen: Transport['listen'] = (address, options) => inner.listen(address, options);
  return {
    endpoints: [FRONT],
    transports: [{ schemes: inner.schemes, dial, listen, close, [Symbol.asyncDispose]: close }],
  };
}
