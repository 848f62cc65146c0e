import type { Runtime } from '@flotilla/runtime';
import type { TransportUnderTest } from '../src/conformance.js';
import type { TransportLimits } from '../src/index.js';
import type { MemoryNetwork } from '../src/memory.js';

export type Settle = <T>(work: Promise<T>) => Promise<T>;

/** The dialling side has a clock of its own where `own` is given. */
export function underTest(
  network: MemoryNetwork,
  runtime: Runtime,
  settle: Settle,
  limits: Partial<TransportLimits>,
  own?: Runtime,
): TransportUnderTest {
  network.cut('silent', 'dialler');
  return {
    dialler: network.transport('dialler', { limits, ...(own === undefined ? {} : { runtime: own }) }),
    listener: network.transport('listener', { limits }),
    runtime,
    address: 'mem://listener:0',
    unreachable: 'mem://nobody:1',
    silent: 'mem://silent',
    connectRaw: async (address) => {
      const socket = await network.connectRaw('raw', address);
      const closed = new Promise<void>((resolve) => {
        socket.attach({ message: () => {}, sent: () => {}, closed: () => resolve() });
      });
      return { send: (message) => socket.send(message), closed, close: () => socket.end() };
    },
    settle,
  };
}
