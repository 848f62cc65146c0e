import { expect, test } from 'vitest';
import type { CopyStep } from '../format/file-pieces.js';
import { listedCopy } from './listed-copy.js';

/** @param copies The one step of each copy that is begun */
async function kindsOf(copies: string[], hasGoneBack: boolean): Promise<string[]> {
  async function* copy() {
    yield await Promise.resolve({ kind: copies.shift() } as CopyStep);
  }
  const kinds: string[] = [];
  for await (const { kind } of listedCopy('a', copy, async () => hasGoneBack)) kinds.push(kind);
  return kinds;
}

test.each([
  { tenant: 'is there', copies: ['pieces'], kind: 'pieces' },
  { tenant: 'was removed', copies: ['missing', 'missing'], kind: 'missing' },
  { tenant: 'is back once its replica has caught up', copies: ['missing', 'pieces'], kind: 'pieces' },
])('the copy of a listed tenant that $tenant ends with $kind', async ({ copies, kind }) => {
  expect(await kindsOf(copies, false)).toEqual([kind]);
});

test('a listed tenant that its replica has forgotten in a crash counts as damaged', async () => {
  await expect(kindsOf(['missing'], true)).rejects.toMatchObject({ code: 'StorageCorrupt' });
});
