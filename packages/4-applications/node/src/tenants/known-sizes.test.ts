import type { NodeStorage } from '@flotilla/storage';
import { RESERVE_BYTES } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { withKnownSizes } from './known-sizes.js';

test.each([
  [RESERVE_BYTES + 5, 5],
  [5, 0],
])('of %i free bytes, moves may use the %i beyond the reserve of tenants', async (freeBytes, usable) => {
  const storage = { machineFolders: { usage: async () => ({ freeBytes }) } } as NodeStorage;
  expect(await withKnownSizes(storage, { kept: { diskBytesOf: () => 0 } as never }).machineFolders?.usage?.()).toEqual({
    freeBytes: usable,
    reservedBytes: freeBytes - usable,
  });
});
