import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { applyDelta, deltaBetween } from './delta.js';
import { encodeValue } from './value-codec.js';

const piece = fc.oneof(
  fc.uint8Array({ maxLength: 60, size: 'max' }),
  fc.nat(80).map((length) => new Uint8Array(length)),
);

test('a delta gives the later bytes', async () => {
  await fc.assert(
    fc.property(fc.array(piece, { minLength: 1 }), fc.array(fc.nat()), (pieces, order) => {
      const earlier = Uint8Array.from(pieces.flatMap((each) => [...each]));
      const later = Uint8Array.from(order.flatMap((at) => [...pieces[at % pieces.length]!].slice(at % 3)));
      expect(applyDelta(earlier, deltaBetween(earlier, later))).toEqual(later);
    }),
  );
});

const lines = Array.from({ length: 1_001 }, (_, at) => ({ at, text: `line ${at} of a long talk` }));
const view = { recent: lines.slice(0, -1), text: 'word '.repeat(2_000), count: 1 };

test.each([
  ['appended text', { ...view, text: `${view.text}more ` }],
  ['a list that moves on', { ...view, recent: lines.slice(1) }],
  ['changes at both ends', { ...view, recent: lines.slice(1, -1), count: 2 }],
])('%s costs its size', (_, later) => {
  expect(deltaBetween(encodeValue(view), encodeValue(later)).length).toBeLessThan(80);
});

test('any bytes are a delta or a MalformedFrame, and none gives more than an answer may have', async () => {
  const earlier = new Uint8Array(100_000);
  const repeated = Uint8Array.from(Array.from({ length: 100 }, () => [...deltaBetween(earlier, earlier)]).flat());
  expect(() => applyDelta(earlier, repeated)).toThrow(expect.objectContaining({ code: 'MalformedFrame' }));
  await fc.assert(
    fc.property(fc.uint8Array(), (delta) => {
      try {
        applyDelta(earlier, delta);
      } catch (error) {
        expect(error).toMatchObject({ code: 'MalformedFrame' });
      }
    }),
  );
});
