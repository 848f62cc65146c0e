import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { FrameKind } from '@flotilla/wire/internal';
import { describe, expect, test } from 'vitest';
import { LinkWorld } from '../../../test/world/link-world.js';

describe('links between nodes', () => {
  test('both sides dial, and one connection stays: the one that the lower id dialled', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(5_000);
    expect([one.states, two.states]).toEqual([['+2'], ['+1']]);
    expect(one.send(2, 'a') && two.send(1, 'b')).toBe(true);
    await world.virtual.advance(100);
    expect([one.frames, two.frames]).toEqual([['2:b'], ['1:a']]);
    expect(one.epochs).toContain(12);
  });

  test('crossing dials leave both nodes connected', async () => {
    for (const ms of [0, 1, 2, 3, 4, 5]) {
      const world = new LinkWorld(1, 2);
      const one = await world.start(1);
      const two = await world.start(2);
      world.network.disconnect('n1', 'n2');
      world.link([1, one], [2, two]);
      await world.virtual.advance(3_000 + ms);
      world.network.reconnect('n1', 'n2');
      await world.virtual.advance(8_000);
      expect(one.links.isConnected(2) && two.links.isConnected(1)).toBe(true);
      const before = [one.states.length, two.states.length];
      expect(one.send(2, 'a') && two.send(1, 'b')).toBe(true);
      await world.virtual.advance(5_000);
      expect([one.frames, two.frames]).toEqual([['2:b'], ['1:a']]);
      expect([one.states.length, two.states.length]).toEqual(before);
    }
  });

  test('a broken connection is reported at once and redialled', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    world.network.breakConnections('n1', 'n2', { inFlight: 'dropped' });
    await world.virtual.advance(20);
    expect(one.states.slice(0, 2)).toEqual(['+2', '-2']);
    await world.virtual.runUntil(() => one.links.isConnected(2) && two.links.isConnected(1));
    expect(one.links.report()).toMatchObject([{ node: 2, connected: true, error: undefined }]);
  });

  test('a restarted peer is linked again, even if its old connection is half-open', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    two.runtime.halt();
    world.network.crash('n2', { peers: 'silence' });
    expect(one.links.isConnected(2)).toBe(true);
    const again = await world.start(2, 2);
    world.link([2, again]);
    await world.virtual.runUntil(() => again.links.isConnected(1));
    await world.virtual.advance(100);
    one.send(2, 'hello again');
    await world.virtual.advance(100);
    expect(again.frames).toEqual(['1:hello again']);
  });

  test('the connection of a reloaded page replaces its half-open one', async () => {
    const world = new LinkWorld(1);
    const one = await world.start(1);
    const page = world.startPage(9);
    world.link([1, one], [9, page]);
    await world.virtual.advance(100);
    const reloaded = world.startPage(9, 2);
    world.link([9, reloaded]);
    await world.virtual.advance(100);
    expect(one.states).toEqual(['+9', '-9', '+9']);
    expect(one.send(9, 'to the new one')).toBe(true);
    await world.virtual.advance(100);
    expect(reloaded.frames).toEqual(['1:to the new one']);
  });

  test('requests are answered, and fail definitely where there is no link', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    const { signal } = new AbortController();
    await expect(one.links.request(2, utf8Encode('hi'), signal)).rejects.toMatchObject({
      code: 'Unreachable',
      outcome: 'definite',
    });
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    const answer = await world.virtual.settle(one.links.request(2, utf8Encode('hi'), signal));
    expect(utf8Decode(answer)).toBe('hi from 1');
  });

  test('snapshot streams reach the loop of the other side', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    const sent = (async () => {
      const stream = await one.links
        .network()
        .openSnapshotStream(2, utf8Encode('header'), new AbortController().signal);
      await stream.write(utf8Encode('all of it'));
      return utf8Decode(await stream.finish());
    })();
    expect(await world.virtual.settle(sent)).toBe('1 sent all of it');
  });

  test('control frames bypass the loop, and Raft batches keep their order', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    one.send(2, 'first');
    one.links.send(2, new Uint8Array([FrameKind.HostHeartbeat, 1]));
    one.send(2, 'second');
    await world.virtual.advance(100);
    expect(two.frames).toEqual(['1:first', '1:second']);
    expect(two.control).toEqual([new Uint8Array([FrameKind.HostHeartbeat, 1])]);
  });

  test('a node that is no longer listed is disconnected and not redialled', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    world.know(2, { state: 'decommissioned' });
    one.links.setPeers([]);
    await world.virtual.advance(5_000);
    expect(one.links.report()).toEqual([]);
    expect(one.states).toEqual(['+2', '-2']);
    expect(two.links.isConnected(1)).toBe(false);
  });

  test('after a disk failure all links break, and new connections are refused', async () => {
    const world = new LinkWorld(1, 2);
    const one = await world.start(1);
    const two = await world.start(2);
    world.link([1, one], [2, two]);
    await world.virtual.advance(1_000);
    one.links
      .network()
      .breakAll(new FlotillaError('StorageFailed', { message: 'gone', details: { operation: 'append' } }));
    await world.virtual.advance(3_000);
    expect(one.links.isConnected(2)).toBe(false);
    expect(two.links.isConnected(1)).toBe(false);
    expect(two.states).toEqual(['+1', '-1']);
  });
});
