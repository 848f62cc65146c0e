import { expect, test } from 'vitest';
import { isSpiffeId } from './spiffe-id.js';

test.each(['spiffe://example.org/db', 'spiffe://a_1-b/ns/A.b/..c', `spiffe://a/${'b'.repeat(2_037)}`])(
  'a trust domain and a path make the id of a workload: %#',
  (id) => expect(isSpiffeId(id)).toBe(true),
);

test.each([
  ...['', '/', '/db/', '//db', '/a/../db', '/./db', '/db/..', '/d%62', '/db?a', '/db#a', '/db\n', '/*', ':1/db'].map(
    (rest) => `spiffe://example.org${rest}`,
  ),
  'spiffe://Example.org/db',
  'spiffe://me@example.org/db',
  'spiffe:///db',
  'https://example.org/db',
  `spiffe://a/${'b'.repeat(2_038)}`,
])('anything else is not an id: %#', (id) => expect(isSpiffeId(id)).toBe(false));
