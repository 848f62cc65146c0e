import { bytesOf, check, checkEqual, checkPattern, checkThrows, patternBytes, textOf } from './check.js';
import { type Pair, roundTrips } from './pair.js';
import type { SuiteTest } from './suite.js';

/** The lane of ordered frames. */
export function frameTests(test: SuiteTest<Pair>): void {
  test('frames arrive complete and in order in both directions', async (pair) => {
    for (let i = 0; i < 1000; i++) {
      check(pair.dialled.connection.sendFrame(bytesOf(`d${i}`)), 'a frame was refused');
      check(pair.accepted.connection.sendFrame(bytesOf(`a${i}`)), 'a frame was refused');
    }
    const there = await pair.accepted.events.arrived.atLeast(1000, 'frames');
    const back = await pair.dialled.events.arrived.atLeast(1000, 'frames');
    for (let i = 0; i < 1000; i++) {
      checkEqual(textOf(there[i] as Uint8Array), `d${i}`, `frame ${i}`);
      checkEqual(textOf(back[i] as Uint8Array), `a${i}`, `frame ${i}`);
    }
  });

  test('frames of one turn are delivered in one batch', async (pair) => {
    for (let i = 0; i < 100; i++) pair.dialled.connection.sendFrame(bytesOf(`frame ${i}`));
    await pair.accepted.events.arrived.atLeast(100, 'frames');
    checkEqual(pair.accepted.events.batches, [100], 'batches');
  });

  test('frames sent by promise continuations of the same turn are in the same batch', async (pair) => {
    await Promise.all(
      Array.from({ length: 20 }, async (_, i) => {
        for (let hop = 0; hop < 3 * i; hop++) await Promise.resolve();
        pair.dialled.connection.sendFrame(bytesOf(`frame ${i}`));
      }),
    );
    await pair.accepted.events.arrived.atLeast(20, 'frames');
    checkEqual(pair.accepted.events.batches, [20], 'batches');
  });

  test('frames of any size up to the limit arrive complete and in order, including empty ones', async (pair) => {
    const sizes = [0, 1, 127, 128, 65_535, 65_536, 65_537, 0, 262_143, 262_144, 262_145, 1_048_576, 3, 8_388_608, 0];
    for (const [seed, size] of sizes.entries()) {
      check(pair.dialled.connection.sendFrame(patternBytes(size, seed)), `a frame of ${size} bytes was refused`);
    }
    const frames = await pair.accepted.events.arrived.atLeast(sizes.length, 'frames');
    for (const [seed, size] of sizes.entries()) {
      checkPattern(frames[seed] as Uint8Array, size, seed, `frame ${seed} of ${size} bytes`);
    }
  });

  test('delivered bytes can be kept, since they are not reused', async (pair) => {
    for (let round = 0; round < 20; round++) {
      for (let i = 0; i < 10; i++) pair.dialled.connection.sendFrame(patternBytes(1000 + round, round * 10 + i));
      await pair.accepted.events.arrived.atLeast((round + 1) * 10, 'frames');
    }
    for (const [seed, frame] of pair.accepted.events.arrived.items.entries()) {
      checkPattern(frame, 1000 + Math.floor(seed / 10), seed, `frame ${seed}`);
    }
  });

  test(
    'a frame above the limit throws LimitExceeded, and the connection keeps working',
    { frameBytesMax: 1000 },
    async (pair) => {
      checkThrows(() => pair.dialled.connection.sendFrame(new Uint8Array(1001)), 'LimitExceeded', 'a long frame');
      check(pair.dialled.connection.sendFrame(patternBytes(1000, 5)), 'a frame of 1000 bytes was refused');
      checkPattern(await pair.accepted.events.arrived.first('a frame'), 1000, 5, 'the frame');
    },
  );

  test(
    'a queue with too many frames refuses more, and reports when there is room',
    { queuedFramesMax: 10 },
    async (pair) => {
      const { connection, events } = pair.dialled;
      const taken: boolean[] = [];
      for (let i = 0; i < 12; i++) taken.push(connection.sendFrame(bytesOf(`frame ${i}`)));
      checkEqual(taken, [...Array.from({ length: 10 }, () => true), false, false], 'what was taken');
      checkEqual(connection.queued.frames, 10, 'queued frames');
      await events.drains.first('drained');
      check(connection.queued.frames <= 5, `drained with ${connection.queued.frames} queued frames`);
      check(connection.sendFrame(bytesOf('after')), 'a frame was refused after drained');
      const frames = await pair.accepted.events.arrived.atLeast(11, 'frames');
      checkEqual(frames.map(textOf).slice(9), ['frame 9', 'after'], 'the last frames');
      checkEqual(events.drains.items.length, 1, 'calls of drained');
    },
  );

  test(
    'a queue with too many bytes refuses more, and reports when there is room',
    { frameBytesMax: 1000, queuedBytesMax: 4000 },
    async (pair) => {
      const { connection, events } = pair.dialled;
      for (let i = 0; i < 4; i++) check(connection.sendFrame(patternBytes(1000, i)), `frame ${i} was refused`);
      check(!connection.sendFrame(new Uint8Array(1)), 'a fifth frame was accepted');
      checkEqual(connection.queued, { frames: 4, bytes: 4000 }, 'queued');
      await events.drains.first('drained');
      await pair.accepted.events.arrived.atLeast(4, 'frames');
      checkEqual(connection.queued, { frames: 0, bytes: 0 }, 'queued');
      await roundTrips(pair, 2);
      checkEqual(pair.accepted.events.arrived.items.length, 4, 'frames without the refused one');
    },
  );

  test('a closed connection refuses frames', async (pair) => {
    await pair.dialled.connection.close();
    check(!pair.dialled.connection.sendFrame(bytesOf('x')), 'a frame was accepted');
    checkEqual(pair.dialled.connection.queued, { frames: 0, bytes: 0 }, 'queued');
  });
}
