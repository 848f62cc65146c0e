import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ByteReader, ByteWriter, copyRange } from './internal.js';

describe('a writer', () => {
  test('writes a range of bytes, and text with one byte per character, which a reader can skip', () => {
    const writer = new ByteWriter(1);
    writer.raw(Uint8Array.of(1, 2, 3, 4), 1, 2);
    writer.raw(Uint8Array.of(5, 6), 1);
    writer.latin1('a\u00ff');
    expect([...writer.view()]).toEqual([2, 3, 6, 2, 97, 255]);
    const reader = new ByteReader(writer.view(), 3);
    expect([reader.skipBytes(2), reader.offset]).toEqual([4, 6]);
  });

  test('lays out integers little-endian', () => {
    const writer = new ByteWriter();
    writer.u16(0x0102);
    writer.u32(0x0304_0506);
    writer.u64(0x07_0809_0a0b_0c0d);
    expect([...writer.view()]).toEqual([2, 1, 6, 5, 4, 3, 13, 12, 11, 10, 9, 8, 7, 0]);
  });

  test.each([
    ['u8', 256],
    ['u8', -1],
    ['u8', 0.5],
    ['u16', 65_536],
    ['u32', 2 ** 32],
    ['u32', -1],
    ['u64', 2 ** 53],
    ['u64', -1],
    ['varint', 2 ** 53],
    ['varint', -1],
    ['varint', 1.5],
    ['varint', Number.NaN],
    ['varint', Infinity],
  ] as const)('refuses %s(%d) and writes nothing', (kind, value) => {
    const writer = new ByteWriter(0);
    expect(() => writer[kind](value)).toThrow(RangeError);
    expect(writer.length).toBe(0);
  });

  test('reset discards earlier writes', () => {
    const writer = new ByteWriter(4);
    writer.raw(new Uint8Array(100).fill(1));
    writer.reset();
    writer.u8(7);
    expect([...writer.view()]).toEqual([7]);
  });

  test('take returns a full array without copying, and empties the writer', () => {
    const writer = new ByteWriter(2);
    writer.u16(1);
    const taken = writer.take();
    expect(taken.byteLength).toBe(taken.buffer.byteLength);
    writer.u8(9);
    expect([...taken]).toEqual([1, 0]);
    expect([...writer.take()]).toEqual([9]);
    expect(writer.length).toBe(0);
  });

  test('patchU32 overwrites written bytes, and refuses positions beyond them', () => {
    const writer = new ByteWriter();
    writer.u32(0);
    writer.string('text');
    writer.patchU32(0, writer.length);
    expect(new ByteReader(writer.view()).u32()).toBe(9);
    expect(() => writer.patchU32(6, 1)).toThrow(RangeError);
    expect(() => writer.patchU32(-1, 1)).toThrow(RangeError);
  });

  test('truncate discards the bytes after a length', () => {
    const writer = new ByteWriter();
    writer.u8(1);
    writer.u32(2);
    writer.truncate(1);
    expect([...writer.view()]).toEqual([1]);
    expect(() => writer.truncate(2)).toThrow(RangeError);
  });

  test('copies short and long bytes alike', () => {
    for (const length of [0, 1, 31, 32, 33, 1000]) {
      const bytes = Uint8Array.from({ length }, (_, i) => i & 0xff);
      const writer = new ByteWriter(1);
      writer.raw(bytes);
      expect(writer.copy()).toEqual(bytes);
    }
  });
});

test('results of cut share an array, and later writes do not change them', () => {
  const writer = new ByteWriter(0);
  const messages = [3, 100, 8_000, 89, 1, 20_000, 5, 8_192, 7].map((length, at) => new Uint8Array(length).fill(at + 1));
  const cuts = messages.map((message) => {
    writer.reserveShared(1);
    writer.u8(0);
    writer.reset();
    writer.raw(message);
    return writer.cut();
  });
  expect(cuts).toEqual(messages);
  // One of the two pairs may lie at the end of an array.
  expect(cuts[1]?.buffer === cuts[0]?.buffer || cuts[4]?.buffer === cuts[3]?.buffer).toBe(true);
});

test('writers that share an array and take turns never change the bytes of each other', async () => {
  const step = fc.record({ who: fc.nat(2), length: fc.nat(1_500), isLast: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) => {
      const writers = [0, 1, 2].map(() => ({ sharing: new ByteWriter(0), plain: new ByteWriter() }));
      const results = steps.flatMap(({ who, length, isLast }, at) => {
        const { sharing, plain } = writers[who]!;
        sharing.reserveShared(100);
        for (const writer of [sharing, plain]) writer.raw(new Uint8Array(length).fill(at + 1));
        return isLast ? [[sharing.cut(), plain.take()] as const] : [];
      });
      return results.every(
        ([cut, taken]) => cut.length === taken.length && cut.every((byte, at) => byte === taken[at]),
      );
    }),
  );
});

test('a short, long or whole range is copied, and nothing else changes', async () => {
  const source = Uint8Array.from({ length: 80 }, (_, at) => at + 1);
  await fc.assert(
    fc.property(fc.nat(80), fc.nat(80), fc.nat(10), (start, most, at) => {
      const length = Math.min(most, source.length - start);
      const [target, expected] = [new Uint8Array(100), new Uint8Array(100)];
      copyRange(source, start, length, target, at);
      expected.set(source.subarray(start, start + length), at);
      expect(target).toEqual(expected);
    }),
    { seed: 1, examples: [[0, 80, 3]] },
  );
});
