import type { Writable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import * as ws from 'ws';
import { frameOf, WholeFrames } from './whole-frames.js';

/** The library exports its framing, but its types do not. */
const { Receiver, Sender } = ws as unknown as {
  Receiver: new (options: object) => Writable;
  Sender: { frame(data: Buffer, options: object): Buffer[] };
};

/** What a side hears until the first error or close: from the library alone, or with our reader before it. */
function heard(chunks: readonly Buffer[], isServer: boolean, isOurs: boolean): string[] {
  const events: string[] = [];
  const receiver = new Receiver({ isServer, skipUTF8Validation: true, maxPayload: 1_000_000 });
  const hear = (kind: string, data: Uint8Array): void =>
    void events.push(`${kind} ${Buffer.from(data).toString('hex')}`);
  receiver.on('message', (data: Buffer, isBinary: boolean) => hear(isBinary ? 'binary' : 'text', data));
  receiver.on('ping', (data: Buffer) => hear('ping', data));
  receiver.on('conclude', () => events.includes('close') || events.push('close'));
  receiver.on('error', () => undefined);
  // At a close frame, the library stops listening to its socket.
  const library = (chunk: Buffer): boolean => {
    if (!events.includes('close')) receiver.write(chunk);
    return receiver.errored === null;
  };
  const frames = new WholeFrames(isServer, { message: (bytes) => hear('binary', bytes), library });
  // Both unmask in place.
  for (const chunk of chunks.map((each) => Buffer.from(each))) {
    if (isOurs) frames.read(chunk);
    else library(chunk);
  }
  return events.includes('close') || receiver.errored === null ? events : [...events, 'error'];
}

const length = fc.oneof({ weight: 20, arbitrary: fc.nat(130) }, fc.constantFrom(65_535, 65_536));
const often = <T>(usual: T, ...others: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 12, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));
const frame = fc.record({
  length,
  opcode: often(2, 0, 0, 1, 8, 9, 9),
  fin: often(true, false),
  isRightMask: often(true, false),
});

test('any frames, cut anywhere and damaged anywhere, are read as the library alone reads them', async () => {
  const cuts = fc.array(fc.nat(400));
  const damage = fc.option(fc.tuple(fc.nat(300), fc.nat(255)), { freq: 2 });
  await fc.assert(
    fc.property(fc.array(frame), fc.boolean(), cuts, damage, (frames, isServer, places, flip) => {
      const bytes = Buffer.concat(
        frames.flatMap(({ length: count, opcode, fin, isRightMask }, at) => {
          const data = Buffer.alloc(opcode === 8 ? 0 : count, at + 1);
          const generateMask = (mask: Buffer): void => mask.set([at, 2 * at, 0, 3 * at]);
          const options = { fin, opcode, mask: isServer === isRightMask, generateMask, maskBuffer: Buffer.alloc(4) };
          return Sender.frame(data, options);
        }),
      );
      if (flip !== null && flip[0] < bytes.length) bytes[flip[0]] = flip[1];
      const ends = [...places.toSorted((a, b) => a - b), bytes.length];
      const chunks = ends.map((end, at) => bytes.subarray(ends[at - 1] ?? 0, end)).filter((chunk) => chunk.length > 0);
      expect(heard(chunks, isServer, true)).toEqual(heard(chunks, isServer, false));
    }),
    { numRuns: 500 },
  );
});

test.for([0, 125, 126, 65_535])('the library reads our frame of %i bytes', (count) => {
  const message = Buffer.alloc(count, 7);
  for (const isMasked of [false, true])
    expect(heard([frameOf(message, isMasked)], isMasked, false)).toEqual([`binary ${message.toString('hex')}`]);
});
