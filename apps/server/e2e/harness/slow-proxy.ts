import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** The delay and the bandwidth of each connection, in each direction. */
export interface LinkSpeed {
  readonly roundTripMs: number;
  readonly mbit: number;
}

const PACKET_BYTES = 4_096;
/** The proxy takes this much ahead, in ms. The rest waits in the buffers of the system, as it does in front of a modem. */
const BUFFER_MS = 20;

/** A TCP proxy on loopback whose connections are slow. */
export class SlowProxy implements AsyncDisposable {
  /** The port that connections are forwarded to. */
  target = 0;
  readonly #speed: () => LinkSpeed;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: this.target, host: '127.0.0.1', noDelay: true });
    this.#carry(near, far);
    this.#carry(far, near);
  });

  private constructor(speed: () => LinkSpeed) {
    this.#speed = speed;
  }

  /** @param speed Asked for each packet */
  static async start(speed: () => LinkSpeed): Promise<SlowProxy> {
    const proxy = new SlowProxy(speed);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get address(): string {
    return `ws://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  #carry(from: Socket, to: Socket): void {
    const packets: { readonly atMs: number; readonly bytes: Buffer }[] = [];
    let freeAtMs = 0;
    const timer = setInterval(() => {
      const nowMs = performance.now();
      while (packets[0] !== undefined && packets[0].atMs <= nowMs) to.write(packets.shift()?.bytes ?? '');
      if (freeAtMs - nowMs < BUFFER_MS) from.resume();
      if (!from.destroyed || packets.length > 0) return;
      clearInterval(timer);
      to.destroy();
    }, 4);
    this.#sockets.add(from);
    from.on('error', () => from.destroy());
    from.on('data', (data: Buffer) => {
      const { roundTripMs, mbit } = this.#speed();
      for (let at = 0; at < data.length; at += PACKET_BYTES) {
        const bytes = data.subarray(at, at + PACKET_BYTES);
        freeAtMs = Math.max(freeAtMs, performance.now()) + bytes.length / (mbit * 125);
        packets.push({ atMs: freeAtMs + roundTripMs / 2, bytes });
      }
      if (freeAtMs - performance.now() > BUFFER_MS) from.pause();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server.close(), 'close');
  }
}
