import { utf8 } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryPlace, nameAt, signal } from '../../test/memory-place.js';
import { IndexEntries } from './index-entries.js';
import type { Series } from './series.js';

const TEXT = utf8();

async function write(series: Series, entries: IndexEntries, number: number): Promise<number> {
  const name = nameAt(number);
  const bytes = await series.encodeIndex({
    name,
    point: undefined,
    packs: 0,
    checkedPacks: 0,
    ...entries.takeChanges(name),
  });
  await series.place.store.put(series.indexPath(name), bytes, signal);
  return bytes.length;
}

test('each index reads as the entries of its time, also if its writer has read the one before', async () => {
  const change = fc.tuple(fc.integer({ min: 0, max: 12 }), fc.option(fc.string({ maxLength: 40 })));
  const runs = fc.array(fc.record({ changes: fc.array(change), isCold: fc.boolean() }), { maxLength: 20 });
  const property = fc.property(runs, async (all) => {
    const series = memoryPlace().seriesAt(1);
    const [model, models] = [new Map<string, string>(), [] as Map<string, string>[]];
    let entries = new IndexEntries();
    for (const [number, { changes, isCold }] of all.entries()) {
      if (isCold && number > 0) ({ entries } = await IndexEntries.read(series, nameAt(number - 1), signal));
      for (const [key, value] of changes) {
        if (value === null) expect(entries.delete(`r/${key}`)).toBe(model.delete(`${key}`));
        else entries.set(`r/${key}`, TEXT, model.set(`${key}`, value).get(`${key}`)!);
      }
      await write(series, entries, number);
      models.push(new Map(model));
    }
    for (const [number, expected] of models.entries()) {
      const read = (await IndexEntries.read(series, nameAt(number), signal)).entries;
      const keys = read.keysByPrefix('r').get('r/') ?? [];
      expect(keys.map((key) => [key, read.get(`r/${key}`, TEXT)])).toEqual(
        [...expected].sort(([a], [b]) => (a < b ? -1 : 1)),
      );
    }
  });
  await fc.assert(property, { numRuns: 50 });
});

test('after 1,000 small runs a reader needs few indexes, and few bytes were uploaded', async () => {
  const [series, entries] = [memoryPlace().seriesAt(1), new IndexEntries()];
  let bytes = 0;
  for (let number = 0; number < 1_000; number++) {
    entries.set(`r/${number}`, TEXT, 'x'.repeat(100));
    bytes += await write(series, entries, number);
    expect(entries.indexes.length).toBeLessThanOrEqual(10);
  }
  expect(bytes).toBeLessThan(15 * 1_000 * 100);
});
