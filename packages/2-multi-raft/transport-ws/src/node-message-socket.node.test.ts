import { EventEmitter } from 'node:events';
import { transportMetrics } from '@flotilla/transport/internal';
import { expect, test } from 'vitest';
import type { WebSocket } from 'ws';
import { NodeMessageSocket } from './node-message-socket.js';

/** A WebSocket whose system takes messages when it is told to. */
class HeldSocket extends EventEmitter {
  readonly OPEN = 1;
  readonly readyState = 1;
  bufferedAmount = 0;
  corked = 0;
  readonly pongs: string[] = [];
  readonly #sent: (() => void)[] = [];

  send(_message: Uint8Array, sent: () => void): void {
    this.#sent.push(sent);
  }

  cork(): void {
    this.corked++;
  }

  uncork(): void {
    this.corked--;
  }

  pong(data: Uint8Array): void {
    this.pongs.push(String(data));
  }

  /** The oldest message was handed to the system. */
  take(): void {
    this.#sent.shift()?.();
  }
}

test('the count of unsent bytes is exact, also if the queue is never empty', () => {
  const held = new HeldSocket();
  const remote = { address: 'ws://[::1]:1', tls: undefined, loopback: true };
  const socket = new NodeMessageSocket(held as unknown as WebSocket, held, remote, transportMetrics());
  const lengthOf = (nth: number): number => (nth * 7) % 31;
  let unsent = 0;
  for (let nth = 0; nth < 10_000; nth++) {
    socket.send(new Uint8Array(lengthOf(nth)));
    unsent += lengthOf(nth);
    if (nth >= 3) {
      held.take();
      unsent -= lengthOf(nth - 3);
    }
    expect(socket.unsentBytes).toBe(unsent);
  }
  for (let left = 0; left < 3; left++) held.take();
  expect(socket.unsentBytes).toBe(0);
});

test('with a full send queue, the latest ping is answered once there is room (RFC 6455, 5.5.3)', () => {
  const held = new HeldSocket();
  const remote = { address: 'ws://[::1]:1', tls: undefined, loopback: true };
  const socket = new NodeMessageSocket(held as unknown as WebSocket, held, remote, transportMetrics());
  held.emit('ping', Buffer.from('at once'));
  expect(held.pongs).toEqual(['at once']);
  socket.send(new Uint8Array(100_000));
  held.bufferedAmount = 100_000;
  held.emit('ping', Buffer.from('early'));
  held.emit('ping', Buffer.from('late'));
  expect(held.pongs).toEqual(['at once']);
  held.bufferedAmount = 0;
  held.take();
  expect(held.pongs).toEqual(['at once', 'late']);
});

test('a lent writer is lent again only after the system has taken its message, and then to any socket', () => {
  const held = new HeldSocket();
  const remote = { address: 'ws://[::1]:1', tls: undefined, loopback: true };
  const socket = new NodeMessageSocket(held as unknown as WebSocket, held, remote, transportMetrics());
  socket.send(new Uint8Array(1));
  const writer = socket.lendWriter(60_000);
  writer?.raw(new Uint8Array(60_000));
  socket.send(writer?.view() ?? new Uint8Array());
  socket.send(new Uint8Array(1));
  held.take();
  expect(socket.lendWriter(60_000)).not.toBe(writer);
  held.take();
  const other = new NodeMessageSocket(held as unknown as WebSocket, held, remote, transportMetrics());
  expect(other.lendWriter(10)).toBeUndefined();
  expect(other.lendWriter(60_000)).toBe(writer);
  expect(writer?.length).toBe(0);
});

test('the long messages of a burst are written together, and a short message at once', async () => {
  const held = new HeldSocket();
  const remote = { address: 'ws://[::1]:1', tls: undefined, loopback: true };
  const socket = new NodeMessageSocket(held as unknown as WebSocket, held, remote, transportMetrics());
  socket.send(new Uint8Array(100));
  expect(held.corked).toBe(0);
  for (let message = 0; message < 3; message++) socket.send(new Uint8Array(32_000));
  expect(held.corked).toBeGreaterThan(0);
  await Promise.resolve();
  expect(held.corked).toBe(0);
});
