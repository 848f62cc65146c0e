import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { KeyValuePair } from './key-value-pair.js';

test('console.log shows a pair as text, also inside a result', () => {
  const revisions = { createRevision: 2, modRevision: 3, version: 1, lease: 0, ttlMs: 9 };
  const pair = new KeyValuePair({ key: Uint8Array.of(0x61), value: Uint8Array.of(0xff), ...revisions });
  expect(inspect({ kvs: [pair] }, { breakLength: Infinity })).toBe(
    "{ kvs: [ KeyValuePair { key: 'a', valueBase64: '/w==', createRevision: 2, modRevision: 3, version: 1, lease: 0, ttlMs: 9 } ] }",
  );
});
