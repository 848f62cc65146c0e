import { expect, test } from 'vitest';
import { batchesOfCopies } from './copy-batches.js';

test.each([
  { keys: '', batches: [] },
  { keys: 'abcdefghij', batches: ['abcdefgh', 'ij'] },
  { keys: 'ABcdEf', batches: ['A', 'B', 'cd', 'E', 'f'] },
  { keys: 'abcdefghI', batches: ['abcdefgh', 'I'] },
])('small tenants are copied eight at a time, and large ones (capitals) alone: $keys', ({ keys, batches }) => {
  const tenants = keys.split('').map((key) => ({ key, pages: key === key.toUpperCase() ? 129 : 128 }));
  expect([...batchesOfCopies(tenants)].map((batch) => batch.map(({ key }) => key).join(''))).toEqual(batches);
});
