import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { encode, utf8Encode } from '@flotilla/bytes/internal';
import { unreachable } from '@flotilla/errors/internal';
import {
  type ExportPart,
  FINGERPRINTS,
  PairFingerprint,
  readStoredPairs,
  type StoredPair,
  toOneByteString,
} from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { memoryPlace, signal } from '../../test/memory-place.js';
import { bundlePrefix, rangePrefix } from '../format/entries.js';
import { encodePairs } from '../format/range-patch.js';
import { readRanges } from '../reader/read-ranges.js';
import { getRange } from '../store/stored-ranges.js';
import { copyGroup, type Pass } from './copy-group.js';
import { OpenSeries } from './open-series.js';
import { OUTPUT_LIMITS, RunOutput } from './run-output.js';

const VERSION_AT = 8;

/** One group, whose replica is a map. */
function scene(packBytes = OUTPUT_LIMITS.packBytes) {
  const { place, objects, seriesAt } = memoryPlace();
  const params = { [constants.BROTLI_PARAM_QUALITY]: 2 };
  Object.assign(place.tools, {
    compress: async (plain: Uint8Array) => brotliCompressSync(plain, { params }),
    decompress: async (packed: Uint8Array) => brotliDecompressSync(packed),
  });
  const [series, pairs] = [seriesAt(1), new Map<string, StoredPair>()];
  let [open, revision, number, index] = [new OpenSeries(series), 0, 0, ''];
  let sorted: [string, StoredPair][] = [];
  const between = (from: Uint8Array, end: Uint8Array) => {
    const [low, high] = [toOneByteString(from), toOneByteString(end)];
    return sorted.filter(([key]) => key >= low && (high === '' || key < high)).map(([, pair]) => pair);
  };
  async function page(_group: number, from: Uint8Array, part: ExportPart) {
    const next = new Uint8Array(0);
    if (part.kind === 'pairs') return { next, pairs: encodePairs(between(from, part.end)) };
    const fingerprints = part.ends.map((end, at) => {
      const fingerprint = new PairFingerprint();
      for (const each of between(part.ends[at - 1] ?? from, end))
        fingerprint.add(each.key, each.value, each.modRevision);
      return fingerprint.encode();
    });
    return { next, pairs: encode(FINGERPRINTS, fingerprints) };
  }
  const rangesOf = ({ entries }: OpenSeries) =>
    (entries.keysByPrefix('r').get(rangePrefix(1)) ?? []).map((first) => getRange(entries, 1, first)!);
  return {
    place,
    put(key: string, value: string) {
      const revisions = { createRevision: 1, modRevision: ++revision, version: 1, lease: 0 };
      pairs.set(key, { key: utf8Encode(key), value: utf8Encode(value), ...revisions });
    },
    remove: (key: string) => {
      pairs.delete(key);
      revision++;
    },
    restart: async () => void (open = await OpenSeries.read(series, index, signal)),
    version: () => objects.get(series.indexPath(index))?.bytes[VERSION_AT],
    ranges: () => rangesOf(open),
    bundles: () => (open.entries.keysByPrefix('b').get(bundlePrefix(1)) ?? []).map(Number),
    /** Resolves to the uploaded bytes. */
    async run() {
      sorted = [...pairs].toSorted(([one], [other]) => (one < other ? -1 : 1));
      const numbers = { claim: async () => ({ number: ++number, token: '0'.repeat(16) }), confirm: async () => {} };
      const limits = { ...OUTPUT_LIMITS, packBytes };
      const output = new RunOutput(open, { numbers, limits, runtime: manualRuntime(), signal });
      const pass = { source: { page }, output, signal, knownKeys: open.entries.keysByPrefix('rcb') };
      await copyGroup(pass as unknown as Pass, { group: 1, revision, splits: 0 });
      index = (await output.writeIndex('partial', 0, undefined)).name;
      return output.uploaded.bytes;
    },
    async expectStored() {
      const read = await OpenSeries.read(series, index, signal);
      const chunks = [];
      for await (const chunk of readRanges({ series, entries: read.entries, signal }, rangesOf(read)))
        chunks.push(chunk);
      const text = ({ key, value, modRevision }: StoredPair) =>
        `${toOneByteString(key)} ${modRevision} ${toOneByteString(value)}`;
      const found = chunks.flatMap((chunk) => Array.from(readStoredPairs(chunk), text));
      expect(found.join('\n')).toBe(sorted.map(([, pair]) => text(pair)).join('\n'));
    },
  };
}

/** The same numbers in every run. */
function randomBelow(): (end: number) => number {
  let state = 1;
  return (end) => Math.floor(((state = (state * 48_271) % 2_147_483_647) / 2_147_483_647) * end);
}

test('after any puts, deletes and restarts of the writer, a reader gets the pairs of the last run', async () => {
  const change = fc.record({ from: fc.nat(150), count: fc.constantFrom(1, 1, 1, 3, 60), isPut: fc.boolean() });
  const runs = fc.array(fc.record({ changes: fc.array(change), restarts: fc.boolean() }), { maxLength: 8 });
  const property = fc.property(runs, fc.constantFrom(20_000, 1_000_000), async (all, packBytes) => {
    const { put, remove, run, restart, expectStored, ranges, bundles } = scene(packBytes);
    for (let at = 0; at < 150; at++) put(`key/${1_000 + at}`, 'a'.repeat(700));
    await run();
    for (const { changes, restarts } of all) {
      if (restarts) await restart();
      for (const { from, count, isPut } of changes)
        for (let at = from; at < from + count; at++) (isPut ? put : remove)(`key/${1_000 + at}`, 'b'.repeat(5 * from));
      await run();
      await expectStored();
      expect(new Set(bundles())).toEqual(new Set(ranges().flatMap((range) => range.bundles)));
    }
  });
  await fc.assert(property, { numRuns: 25 });
});

test.each(['updates', 'inserts', 'deletes'])(
  '%s of 1 %% of scattered keys upload under 5 %% of a copy',
  async (kind) => {
    const { put, remove, run, restart, expectStored } = scene();
    const random = randomBelow();
    const cart = () => JSON.stringify({ user: random(1e9), items: [random(1e4), random(1e4)], state: 'open' });
    for (let at = 0; at < 6_000; at++) put(`cart/${10_000 + at}`, cart());
    const fullBytes = await run();
    for (let round = 0; round < 3; round++) {
      if (round === 1) await restart();
      for (let count = 0; count < 60; count++)
        (kind === 'deletes' ? remove : put)(`cart/${10_000 + random(6_000)}${kind === 'inserts' ? round : ''}`, cart());
      expect((await run()) / fullBytes).toBeLessThan(0.05);
    }
    await expectStored();
  },
);

test('a range is stored whole again before it has 192 patches, or patches above one and a half of its size', async () => {
  for (const size of [1, 3_000]) {
    const { put, run, ranges } = scene();
    put('large', 'a'.repeat(30_000));
    let [patches, patchBytes] = [0, 0];
    for (let round = 0; round < (size === 1 ? 200 : 20); round++) {
      put('busy', String(round).repeat(size).slice(0, size));
      await run();
      patches = Math.max(patches, ranges()[0]!.bundles.length);
      patchBytes = Math.max(patchBytes, ranges()[0]!.patchBytes);
    }
    expect(patches).toBeGreaterThan(4);
    expect(patches).toBeLessThanOrEqual(192);
    expect(patchBytes).toBeLessThan(1.5 * 33_100);
  }
});

test('only an index with patches has the version that release 0.10 refuses', async () => {
  const { put, run, version, expectStored } = scene();
  for (const [at, expected] of [
    [0, 1],
    [1, 2],
  ] as const) {
    for (let key = 0; key < (at === 0 ? 50 : 1); key++) put(`key/${key}`, `value ${at}`);
    await run();
    await expectStored();
    expect(version()).toBe(expected);
  }
});

test('a range that the store does not give back is stored whole', async () => {
  const { place, put, run, ranges, expectStored } = scene();
  for (let key = 0; key < 50; key++) put(`key/${key}`, 'old');
  await run();
  const { store } = place;
  const get: typeof store.get = (path, ...rest) =>
    path.includes('/packs/')
      ? Promise.reject(unreachable('the bucket', 'it does not answer'))
      : store.get(path, ...rest);
  Object.assign(place, { store: { ...store, get } });
  put('key/7', 'new');
  await run();
  expect(ranges().map(({ bundles }) => bundles)).toEqual([[]]);
  Object.assign(place, { store });
  await expectStored();
});
