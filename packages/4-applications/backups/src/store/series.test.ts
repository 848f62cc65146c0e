import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CLUSTER, memoryPlace, nameAt, signal } from '../../test/memory-place.js';
import { Series } from './series.js';

test('an index with any changed byte, or cut anywhere, is damaged', async () => {
  const { objects, seriesAt, addIndex } = memoryPlace('key');
  const series = seriesAt(1);
  const name = await addIndex(series, 1, 0);
  const { bytes } = objects.get(series.indexPath(name))!;
  const place = fc.nat({ max: bytes.length - 1 });
  const property = fc.property(place, fc.nat({ max: 255 }), async (at, flip) => {
    const changed = flip === 0 ? bytes.subarray(0, at) : bytes.with(at, bytes[at]! ^ flip);
    objects.set(series.indexPath(name), { bytes: changed, modifiedMs: 0 });
    await expect(series.readIndex(name, signal)).rejects.toMatchObject({ code: 'StorageCorrupt' });
  });
  await fc.assert(property, { examples: [[0, 0]] });
});

test('an index that was renamed is damaged', async () => {
  const { objects, seriesAt, addIndex } = memoryPlace();
  const series = seriesAt(1);
  const stored = objects.get(series.indexPath(await addIndex(series, 1, 5_000)))!;
  objects.set(series.indexPath(nameAt(1)), stored);
  await expect(series.readIndex(nameAt(1), signal)).rejects.toMatchObject({ code: 'StorageCorrupt' });
});

test.each([
  ['key', 'other'],
  ['key', undefined],
  [undefined, 'key'],
])('an index of the key %s is refused with the key %s', async (written, given) => {
  const { place, seriesAt, addIndex } = memoryPlace(written);
  const name = await addIndex(seriesAt(1), 1, 0);
  const series = new Series({ ...place, encryptionKey: given }, CLUSTER, seriesAt(1).id);
  await expect(series.readIndex(name, signal)).rejects.toMatchObject({
    code: 'InvalidArgument',
    details: { argument: 'encryptionKey' },
  });
});
