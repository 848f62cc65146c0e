import { unauthorized } from '@flotilla/errors/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Connection, ConnectionEvents } from '@flotilla/transport';
import { expect, test, vi } from 'vitest';
import { GuestConnections } from './guest-connections.js';

const BYTES = Uint8Array.of(1);
const { signal } = new AbortController();

function scene() {
  const virtual = new VirtualWorld({ seed: 1 });
  const guests = new GuestConnections(virtual.createRuntime());
  const remote = { address: 'wss://a', loopback: false, tls: { spkiSha256: BYTES, names: [] } };
  const socket = { remote, attach: vi.fn<Connection['attach']>(), destroy: vi.fn(), sendFrame: vi.fn() };
  const answer = Promise.withResolvers<Uint8Array>();
  const server = { frames: vi.fn(), request: () => answer.promise };
  const tracked = guests.track(socket as unknown as Connection);
  tracked.attach(server as unknown as ConnectionEvents);
  const revoke = (): void =>
    guests.revalidate(() => {
      throw unauthorized('revoked');
    });
  return { virtual, socket, server, tracked, answer, revoke, client: socket.attach.mock.calls[0]![0] };
}

test('a refused connection ends at once', () => {
  const { socket, revoke } = scene();
  revoke();
  expect(socket.destroy).toHaveBeenCalledOnce();
});

test('a running request still gets its answer, and nothing else passes until the connection ends', async () => {
  const { virtual, socket, server, tracked, answer, revoke, client } = scene();
  const running = client.request(BYTES, signal);
  revoke();
  client.frames([BYTES]);
  tracked.sendFrame(BYTES);
  await expect(client.request(BYTES, signal)).rejects.toMatchObject({ code: 'Unauthorized' });
  answer.resolve(BYTES);
  expect(await running).toBe(BYTES);
  for (const call of [server.frames, socket.sendFrame, socket.destroy]) expect(call).not.toHaveBeenCalled();
  await virtual.advance(1_000);
  expect(socket.destroy).toHaveBeenCalledOnce();
});
