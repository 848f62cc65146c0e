import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Connection } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { PeerLink } from './peer-link.js';

const [QUIC, WSS] = ['quic://n2:1', 'wss://n2:1'];

test.for([
  ['to wss: if QUIC breaks twice', [QUIC, 'wt://n2:2', WSS], 5_000, 1, WSS],
  ['to QUIC if it breaks rarely', [QUIC, WSS], 3_600_000, 1, QUIC],
  ['to QUIC if the peer has restarted in between', [QUIC, WSS], 5_000, 2, QUIC],
  ['to QUIC if the only other address has no TLS', [QUIC, 'ws://n2:1'], 5_000, 1, QUIC],
] as const)('the next dial goes %s', async ([, addresses, pauseMs, secondEpoch, expected]) => {
  const world = new VirtualWorld({ seed: 1 });
  const options = { runtime: world.createRuntime(), supports: () => true, dial: () => Promise.resolve() };
  const link = new PeerLink({ id: 2, addresses }, options);
  const dialledAfterBreak = (hostEpoch: number) => {
    // An accepted connection comes from any port.
    link.connected({ remote: { address: 'quic://n2:54321' } } as Connection, { hostEpoch } as Hello);
    link.countBreak();
    link.lost('stalled');
    return link.dialAddresses[link.firstAddressIndex];
  };
  expect(dialledAfterBreak(1)).toBe(QUIC);
  await world.advance(pauseMs);
  expect(dialledAfterBreak(secondEpoch)).toBe(expected);
});
