import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Connection } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { PeerLink } from './peer-link.js';

const [QUIC, WSS] = ['quic://n2:1', 'wss://n2:1'];

function linkTo(world: VirtualWorld, addresses: readonly string[]) {
  const dials: string[] = [];
  const link = new PeerLink(
    { id: 2, addresses },
    {
      runtime: world.createRuntime(),
      supports: () => true,
      dial: () => Promise.resolve(),
      dialAt: async (_, address) => void dials.push(address),
    },
  );
  const connect = (address: string, hostEpoch = 1, flow?: object) =>
    link.connected({ remote: { address }, flow } as Connection, { hostEpoch } as Hello);
  return { link, dials, connect };
}

test.for([
  ['to wss: if QUIC breaks twice', [QUIC, 'wt://n2:2', WSS], 5_000, 1, WSS],
  ['to QUIC if it breaks rarely', [QUIC, WSS], 3_600_000, 1, QUIC],
  ['to QUIC if the peer has restarted in between', [QUIC, WSS], 5_000, 2, QUIC],
  ['to QUIC if the only other address has no TLS', [QUIC, 'ws://n2:1'], 5_000, 1, QUIC],
] as const)('the next dial goes %s', async ([, addresses, pauseMs, secondEpoch, expected]) => {
  const world = new VirtualWorld({ seed: 1 });
  const { link, connect } = linkTo(world, addresses);
  const dialledAfterBreak = (hostEpoch: number) => {
    // An accepted connection comes from any port.
    connect('quic://n2:54321', hostEpoch);
    link.countBreak();
    link.lost('stalled');
    return link.dialAddresses[link.firstAddressIndex];
  };
  expect(dialledAfterBreak(1)).toBe(QUIC);
  await world.advance(pauseMs);
  expect(dialledAfterBreak(secondEpoch)).toBe(expected);
});

test('a link over wss: dials QUIC less and less often, until that answers', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const { dials, connect } = linkTo(world, [QUIC, WSS]);
  connect(WSS);
  await world.advance(4_000);
  expect(dials).toEqual([QUIC]);
  await world.advance(3_600_000);
  expect(dials.splice(0).length).toBeLessThan(32);
  connect(QUIC);
  await world.advance(3_600_000);
  expect(dials).toEqual([]);
});

test.for([
  ['if the node lists that first', [WSS, QUIC], undefined],
  ['while it receives a snapshot', [QUIC, WSS], { transferSilentMs: 5, backlogBytes: 0 }],
  ['while it sends a snapshot', [QUIC, WSS], { transferSilentMs: Infinity, backlogBytes: 1e6 }],
] as const)('a link stays on wss: %s', async ([, addresses, flow]) => {
  const world = new VirtualWorld({ seed: 1 });
  const { dials, connect } = linkTo(world, addresses);
  connect(WSS, 1, flow);
  await world.advance(3_600_000);
  expect(dials).toEqual([]);
});

test('after QUIC has broken twice, a link returns to it only when the node has restarted', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const { link, dials, connect } = linkTo(world, [QUIC, WSS]);
  for (const reason of ['stalled', 'stalled again']) {
    connect(QUIC);
    link.countBreak();
    link.lost(reason);
  }
  connect(WSS);
  await world.advance(3_600_000);
  expect(dials).toEqual([]);
  connect(WSS, 2);
  await world.advance(4_000);
  expect(dials).toEqual([QUIC]);
});
