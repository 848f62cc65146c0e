import { freePorts } from '@flotilla/fleet';
import type { Transport } from '@flotilla/transport';
import { webSocketTransport } from '../../src/index.js';
import { SEEDS } from './applications.mjs';

/** Returns a maker of transports on which the stored addresses lead to free ports, so that tests run side by side. */
export async function storedAddresses(): Promise<() => Transport> {
  const ports = await freePorts(SEEDS.length);
  const real = (address: string): string => `ws://127.0.0.1:${ports[SEEDS.indexOf(address)]}`;
  return () => {
    const transport = webSocketTransport();
    return {
      schemes: transport.schemes,
      async listen(address, options) {
        const listener = await transport.listen(real(address), options);
        return { address, close: () => listener.close(), [Symbol.asyncDispose]: () => listener.close() };
      },
      dial: (address, options) => transport.dial(real(address), options),
      close: () => transport.close(),
      [Symbol.asyncDispose]: () => transport.close(),
    };
  };
}
