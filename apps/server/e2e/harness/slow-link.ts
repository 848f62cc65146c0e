import { TcpProxy } from '@flotilla/fleet';
import { startUdpProxy } from '@flotilla/udp-proxy';

/** A proxy on loopback that stands for the link to a server. */
export interface SlowLink extends AsyncDisposable, Pick<TcpProxy, 'setSpeed'> {
  readonly address: string;
  forwardTo(port: number): void;
}

export function startSlowLink(scheme: 'ws' | 'quic'): Promise<SlowLink> {
  return scheme === 'ws' ? overTcp() : overUdp();
}

async function overTcp(): Promise<SlowLink> {
  const proxy = await TcpProxy.start();
  return {
    address: `ws://127.0.0.1:${proxy.port}`,
    forwardTo: (port) => void (proxy.target = port),
    setSpeed: (speed) => proxy.setSpeed(speed),
    [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose](),
  };
}

/** Unlike over TCP, all connections share the bandwidth, and a full queue loses packets. */
async function overUdp(): Promise<SlowLink> {
  const hostname = '127.0.0.1';
  const proxy = await startUdpProxy({ target: { hostname, port: 0 } });
  return {
    address: `quic://${hostname}:${proxy.address.port}`,
    forwardTo: (port) => proxy.retarget({ hostname, port }),
    setSpeed: ({ roundTripMs, mbit }) => {
      const delayMs = { min: roundTripMs / 2, max: roundTripMs / 2 };
      for (const direction of ['to-target', 'to-client'] as const)
        proxy.setConditions(direction, { delayMs, bytesPerSecond: mbit * 125_000, packetBytesMax: 1_472 });
    },
    [Symbol.asyncDispose]: () => proxy.close(),
  };
}
