import { utf8Encode } from '@flotilla/bytes/internal';
import { type FlotillaClient, KeyValuePair } from '@flotilla/client/internal';
import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { Counters } from './counters.js';

/** Counts up to 3, where the third write has the outcome `third`. Then checks against the pair `stored`. */
async function problemsOf(
  third: 'ok' | 'definite' | 'unknown',
  stored: { readonly value: number; readonly version: number } | undefined,
): Promise<string[]> {
  const over = new AbortController();
  const client = {
    put: async (_key: string, value: string) => {
      if (value !== '3') return await Promise.resolve({ group: 1, revision: 1, prevKv: undefined });
      over.abort();
      if (third === 'ok') return { group: 1, revision: 1, prevKv: undefined };
      throw new FlotillaError('Timeout', { message: 'late', details: { operation: 'put', ms: 1 }, outcome: third });
    },
    get: async (key: string) => {
      if (stored === undefined) return await Promise.resolve(undefined);
      const { value, version } = stored;
      return new KeyValuePair({
        key: utf8Encode(key),
        value: utf8Encode(String(value)),
        version,
        createRevision: 1,
        modRevision: 1,
        lease: 0,
      });
    },
    // Nothing else of a client is used.
  } as unknown as FlotillaClient;
  const counters = new Counters('c/');
  const world = new VirtualWorld({ seed: 1 });
  await world.settle(counters.run(client, 1, { runtime: world.createRuntime(), pauseMs: 5, signal: over.signal }));
  return await counters.problems(client);
}

test.each([
  ['ok', 3, 3],
  ['definite', 2, 2],
  ['unknown', 2, 2],
  ['unknown', 3, 3],
] as const)('after a third write with the outcome %s, the value %i is accepted', async (third, value, version) => {
  expect(await problemsOf(third, { value, version })).toEqual([]);
});

test.each([
  ['ok', { value: 2, version: 2 }, /is 2, but 3 was acknowledged: a write was lost/],
  ['ok', undefined, /is 0, but 3 was acknowledged: a write was lost/],
  ['definite', { value: 3, version: 3 }, /is 3, but this write definitely failed/],
  ['unknown', { value: 4, version: 4 }, /is 4, but it was never written/],
  ['ok', { value: 3, version: 4 }, /version is 4: a write was applied twice/],
] as const)('after a third write with the outcome %s, %j is reported', async (third, stored, message) => {
  expect((await problemsOf(third, stored)).join('\n')).toMatch(message);
});
