import { toHex } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isLaterIncarnation, nextIncarnation } from '../internal.js';

const clusterId = fc.uint8Array({ minLength: 16, maxLength: 16 }).map(toHex);
const random = fc.uint8Array({ minLength: 5, maxLength: 5 });
const NOW = Date.UTC(2027, 0);

describe('incarnations of a cluster', () => {
  test('the next incarnation is later than all earlier ones, and keeps the cluster’s identity', async () => {
    await fc.assert(
      fc.property(clusterId, fc.array(random, { minLength: 1, maxLength: 20 }), (first, steps) => {
        const ids = [first];
        for (const bytes of steps) ids.push(nextIncarnation(ids.at(-1)!, () => bytes));
        const last = ids.pop()!;
        expect(last).toMatch(/^[0-9a-f]{32}$/);
        expect(last.slice(0, 16)).toBe(first.slice(0, 16));
        for (const id of ids) {
          expect(isLaterIncarnation(last, id)).toBe(true);
          expect(isLaterIncarnation(id, last)).toBe(false);
        }
      }),
    );
  });

  test('with a clock, a new incarnation is later than all earlier ones, whichever it descends from', async () => {
    const steps = fc.array(fc.tuple(fc.nat(), fc.integer({ min: 1, max: 2 ** 36 }), random), { minLength: 1 });
    await fc.assert(
      fc.property(clusterId, fc.array(random, { maxLength: 3 }), steps, (first, withoutClock, withClock) => {
        // The high bits are those of a random id: far from a stamp, and from the end of their quarter.
        const ids = [`${first.slice(0, 17)}7${first.slice(18)}`];
        for (const bytes of withoutClock) ids.push(nextIncarnation(ids.at(-1)!, () => bytes));
        let now = NOW;
        for (const [from, ms, bytes] of withClock) {
          const next = nextIncarnation(ids[from % ids.length]!, () => bytes, (now += ms));
          for (const id of ids) expect(isLaterIncarnation(next, id)).toBe(true);
          ids.push(next);
        }
      }),
    );
  });

  test('a clock that is behind still gives a later incarnation, and does not affect later ones', () => {
    const next = (id: string, ms: number): string => nextIncarnation(id, (length) => new Uint8Array(length), ms);
    const first = '0011223344556677'.repeat(2);
    const stamped = next(first, NOW);
    expect(stamped).toBe('00112233445566774001a2ce8bd40000');
    for (const ms of [NOW, NOW - 86_400_000]) {
      expect(isLaterIncarnation(next(stamped, ms), stamped)).toBe(true);
      expect(isLaterIncarnation(next(first, NOW + 1), next(stamped, ms))).toBe(true);
    }
    expect(isLaterIncarnation(next(stamped, 0), stamped)).toBe(true);
  });

  test('a cluster id is not later than itself, nor than that of another cluster', async () => {
    await fc.assert(
      fc.property(clusterId, clusterId, (one, other) => {
        expect(isLaterIncarnation(one, one)).toBe(false);
        fc.pre(one.slice(0, 16) !== other.slice(0, 16));
        expect(isLaterIncarnation(one, other)).toBe(false);
      }),
    );
  });

  test('the incarnation number wraps around', () => {
    const last = `0011223344556677${'ff'.repeat(8)}`;
    const next = nextIncarnation(last, (length) => new Uint8Array(length));
    expect(next).toBe(`0011223344556677${'00'.repeat(8)}`);
    expect(isLaterIncarnation(next, last)).toBe(true);
  });
});
