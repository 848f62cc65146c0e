import fc from 'fast-check';
import { expect, test } from 'vitest';
import { KvStore } from './kv-store.js';
import { RecentKeys } from './recent-keys.js';

test('a key is read as it is, whichever keys had its slot before', () => {
  // Few and even bytes, so that slots collide, and keys are empty or prefixes of each other.
  const key = fc.array(fc.constantFrom(0, 32, 128, 224), { maxLength: 5 });
  fc.assert(
    fc.property(fc.array(key, { minLength: 100, maxLength: 300 }), (keys) => {
      const recent = new RecentKeys(new KvStore());
      const read = keys.map((codes) => recent.of(Uint8Array.of(7, ...codes, 0), 1, 1 + codes.length));
      expect(read).toEqual(keys.map((codes) => String.fromCharCode(...codes)));
    }),
    { seed: 1, numRuns: 50 },
  );
});
