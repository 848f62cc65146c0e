import { FlotillaClient } from '@flotilla/client';
import type { Connection, Transport } from '@flotilla/transport';
import { expect, test } from 'vitest';
import { OneAddress } from './one-address.js';

/** A client with a connection to every server. `silence` makes those that are open swallow all bytes. */
async function connect(world: OneAddress) {
  const host = world.nextClientName();
  const inner = world.network.transport(host, { runtime: world.runtime });
  const open: Connection[] = [];
  const dial: Transport['dial'] = async (address, how) => {
    const connection = await inner.dial(address, how);
    open.push(connection);
    return connection;
  };
  const transports = [{ schemes: inner.schemes, dial } as Transport];
  const endpoints = world.all.map(({ address }) => address);
  const db = await FlotillaClient.connect({ endpoints, runtime: world.runtime, transports });
  const silence = () => {
    for (const connection of open) {
      connection.sendFrame = () => true;
      connection.request = () => new Promise(() => undefined);
      connection.flow!.ping = () => undefined;
    }
  };
  const slowDown = (bytesPerSecond: number, latency: number) => {
    for (const { name } of world.all) {
      for (const [from, to] of [[host, name] as const, [name, host] as const]) {
        world.network.setBandwidth(bytesPerSecond, from, to);
        world.network.setLatency(latency, from, to);
      }
    }
  };
  return { db, open, silence, slowDown, sentBytes: () => inner.metrics.bytesSent };
}

test('dead connections are replaced within a call, and the lock is kept', () =>
  OneAddress.run(async (world) => {
    const { db, silence } = await connect(world);
    const lock = await db.lock('job');
    await db.put('key', 'old');
    silence();
    await Promise.all([db.put('key', 'new', { timeoutMs: 3_000 }), db.get('other', { timeoutMs: 3_000 })]);
    await world.pass(20_000);
    expect(lock.signal.aborted).toBe(false);
  }));

test('a long write on a slow link is sent once', () =>
  OneAddress.run(async (world) => {
    const { db, slowDown, sentBytes, open } = await connect(world);
    await world.pass(5_000);
    await db.put('key', 'short');
    slowDown(125_000, 50);
    const [bytes, connections] = [sentBytes(), open.length];
    await db.put('key', new Uint8Array(1_000_000));
    expect(sentBytes() - bytes).toBeLessThan(1_050_000);
    expect(open).toHaveLength(connections);
  }));

test('a write that times out before the link had room for it is definite', () =>
  OneAddress.run(async (world) => {
    const { db, slowDown } = await connect(world);
    await db.put('key', 'short');
    slowDown(125_000, 50);
    const first = db.put('key', new Uint8Array(500_000));
    await expect(db.put('key', 'late', { timeoutMs: 1_000 })).rejects.toMatchObject({ outcome: 'definite' });
    await first;
    expect((await db.get('key'))?.value).toHaveLength(500_000);
  }));

test('a client reads more on a slow link than a server buffers for it', () =>
  OneAddress.run(async (world) => {
    const { db, slowDown, open } = await connect(world);
    await db.put('key', new Uint8Array(1_000_000));
    slowDown(12_500_000, 5);
    const connections = open.length;
    const pairs = await Promise.all(Array.from({ length: 40 }, () => db.get('key')));
    expect(pairs.map((pair) => pair?.value.length)).toEqual(Array(40).fill(1_000_000));
    expect(open).toHaveLength(connections);
  }));

test('a client dials a leader again whose connection broke, although others would relay', () =>
  OneAddress.run(async (world) => {
    const { db, open } = await connect(world);
    const { group } = world.farFrom('key');
    const server = world.leader(group)!;
    const dials = () => open.filter(({ remote }) => remote.address === server.address).length;
    await db.put('key', 'before');
    for (const connection of open)
      if (connection.remote.address === server.address) connection.destroy(new Error('reset'));
    const before = dials();
    for (let call = 0; call < 20; call++) await Promise.all([db.put('key', 'after'), world.pass(100)]);
    expect(dials()).toBe(before + 1);
  }));
