import { ByteReader, ByteWriter, type Codec, MalformedBytes, utf8Encode } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import type { Catalog } from '@flotilla/storage';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { foundCluster, foundingGroups } from '../src/control-plane/bootstrap/founding.js';
import { JOIN } from '../src/control-plane/bootstrap/join-request.js';
import { NodeCatalog } from '../src/control-plane/bootstrap/node-catalog.js';
import {
  CHANGE_MEMBERSHIP,
  LEADER_ANNOUNCEMENT,
  MEMBER_COMMAND,
  METADATA_PROPOSE,
  METADATA_PULL,
  OPEN_REPLICA,
  TRANSFER,
} from '../src/control-plane/control/member-requests.js';
import { decodeMetadataEntry, encodeMetadataEntry } from '../src/control-plane/metadata/metadata-entry.js';
import { decodeMetadataResult, encodeMetadataResult } from '../src/control-plane/metadata/metadata-result.js';
import { decodeMetadataState, encodeMetadataState } from '../src/control-plane/metadata/metadata-state.js';
import { FULL_NODE_LOAD } from '../src/control-plane/rebalancer/node-load.js';
import { VSHARD_SIZES } from '../src/control-plane/rebalancer/vshard-sizes.js';
import { REPLICA_SURVEY } from '../src/control-plane/repair/replica-survey.js';

/*
 * For any bytes, a decoder returns a value or throws its own error, and allocates no more than the input justifies.
 * The inputs are mutated valid messages: flipped bits, false lengths and counts, missing or repeated parts.
 */

const node = {
  id: 1,
  name: 'one',
  addresses: ['mem://a:1'],
  incarnation: '0123456789abcdef',
  voter: true,
  versions: { min: 1, max: 1 },
  spkiPins: ['ab'.repeat(32)],
};
const metadata = foundCluster({
  clusterId: 'cd'.repeat(16),
  node: { ...node, state: 'active' },
  dataGroups: 3,
  replicationFactor: 3,
});

/** One mutation. Its position is a fraction of the length. */
const change = fc.record({
  kind: fc.constantFrom('flip', 'set', 'huge', 'cut', 'double', 'truncate'),
  at: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
  value: fc.constantFrom(0, 1, 0x3f, 0x7f, 0x80, 0xbf, 0xff),
});
const changes = fc.array(change, { minLength: 1, maxLength: 3 });

function changed(bytes: Uint8Array, list: readonly { kind: string; at: number; value: number }[]): Uint8Array {
  let result = [...bytes];
  for (const { kind, at, value } of list) {
    const place = Math.floor(at * result.length);
    if (kind === 'flip') result[place] = (result[place] ?? 0) ^ (1 << (value & 7));
    if (kind === 'set') result[place] = value;
    if (kind === 'huge') result.splice(place, 8, ...Array.from({ length: 8 }, () => value));
    if (kind === 'cut') result.splice(place, 1 + (value & 15));
    if (kind === 'double') result.splice(place, 0, ...result.slice(place, place + 1 + (value & 15)));
    if (kind === 'truncate') result = result.slice(0, place);
  }
  return Uint8Array.from(result);
}

/** Decodes the bytes. Returns whether they were rejected, and rethrows any other error. */
function isRefused(decode: () => unknown): boolean {
  try {
    decode();
    return false;
  } catch (error) {
    if (error instanceof MalformedBytes || isFlotillaError(error)) return true;
    throw error;
  }
}

function encoded<T>(codec: Codec<T>, value: NoInfer<T>): Uint8Array {
  const writer = new ByteWriter(64);
  codec.write(writer, value);
  return writer.copy();
}

/** Checks that the value encodes to exactly these bytes, and that its decoder survives their mutations. */
async function pinned<T>(codec: Codec<T>, value: NoInfer<T>, bytes: readonly number[]): Promise<void> {
  expect([...encoded(codec, value)]).toEqual(bytes);
  expect(codec.read(new ByteReader(Uint8Array.from(bytes)))).toEqual(value);
  await survives(codec, value);
}

async function survives<T>(codec: Codec<T>, value: NoInfer<T>): Promise<void> {
  const bytes = encoded(codec, value);
  let refusals = 0;
  await fc.assert(
    fc.property(changes, (list) => {
      const decode = (): void => {
        const reader = new ByteReader(changed(bytes, list));
        codec.read(reader);
        reader.end();
      };
      if (isRefused(decode)) refusals++;
    }),
    { numRuns: 500 },
  );
  expect(refusals).toBeGreaterThan(0);
}

describe('malformed requests between nodes', () => {
  test('join requests', async () => {
    await survives(JOIN.question, { node, learnerOf: [1, 2] });
    await survives(JOIN.answer, { node: 3, metadata });
  });
  test('requests to group 0', async () => {
    await survives(METADATA_PROPOSE.question, utf8Encode('command'));
    await survives(METADATA_PROPOSE.answer, { index: 3, term: 2, result: utf8Encode('result') });
    await survives(METADATA_PULL.answer, metadata);
    await survives(LEADER_ANNOUNCEMENT.question, [
      { group: 1, term: 3 },
      { group: 2, term: 2 ** 40 },
    ]);
  });
  test('membership requests', async () => {
    await survives(CHANGE_MEMBERSHIP.question, { group: 1, incarnation: 5, change: 'remove', node: 3 });
    await survives(CHANGE_MEMBERSHIP.answer, { confIndex: 9, voters: [1, 2, 3], learners: [4] });
    await survives(OPEN_REPLICA.question, { group: 1, incarnation: 5, voters: [1], learners: [2], metadataIndex: 7 });
    await survives(TRANSFER.question, { group: 1, to: 3 });
    await survives(MEMBER_COMMAND.question, { kind: 'replace', node: 1, replacement: 4 });
    await survives(MEMBER_COMMAND.question, {
      kind: 'pin',
      node: 1,
      add: ['ab'.repeat(32)],
      remove: ['cd'.repeat(32)],
    });
    await survives(MEMBER_COMMAND.answer, { node: 4, index: 10 });
  });
  test('replica surveys', async () => {
    const log = { term: 9, lastTerm: 8, lastIndex: 300, commitIndex: 7, appliedIndex: 6 };
    const replica = { group: 1, node: 2, ...log, voters: [2, 3], votersOutgoing: [4], released: [5] };
    expect(REPLICA_SURVEY.id).toBe(19);
    await pinned(REPLICA_SURVEY.question, [1, 5], [2, 1, 5]);
    await pinned(REPLICA_SURVEY.answer, [replica], [1, 1, 2, 9, 8, 0xac, 2, 7, 6, 2, 2, 3, 1, 4, 1, 5]);
  });
  test('load and memory reports', async () => {
    const memory = { quotas: [{ quota: 'q', used: 5, limit: 9 }], replicas: new Map([[2, new Map([['q', 4]])]]) };
    const groups = [{ group: 2, canFork: true, isShortOfMemory: false, writes: 3, reads: 4, bytes: 5 }];
    expect(FULL_NODE_LOAD.id).toBe(66);
    await survives(FULL_NODE_LOAD.answer, { node: 7, labels: ['zone=a'], hears: [1], cpu: 0.5, groups, memory });
  });
  test('vShard size reports', async () => {
    expect(VSHARD_SIZES.id).toBe(21);
    await pinned(VSHARD_SIZES.question, 300, [0xac, 2]);
    await pinned(VSHARD_SIZES.answer, [300, 0, 7, 7], [4, 0xac, 2, 0, 7, 7]);
  });
});

describe('malformed stored data', () => {
  test.each([
    { name: 'without', repairs: [] },
    { name: 'with', repairs: [{ group: 1, node: 1, learners: [3], source: 'parent' as const, index: 8, term: 9 }] },
  ])('the state, entries and results of group 0 ($name repairs)', async ({ repairs }) => {
    const state = encodeMetadataState({ ...metadata, repairs });
    const admission = encodeMetadataEntry({ kind: 'admit-empty', request: node });
    const result = encodeMetadataResult({ node: 3, value: utf8Encode('value') });
    await fc.assert(
      fc.property(changes, (list) => {
        isRefused(() => decodeMetadataState(changed(state, list)));
        isRefused(() => decodeMetadataEntry(changed(admission, list)));
        isRefused(() => decodeMetadataResult(changed(result, list)));
      }),
      { numRuns: 2_000 },
    );
  });

  test('a catalog with garbage values is either read, or rejected as corrupt or of another version', async () => {
    const values = new Map<string, Uint8Array>();
    const disk: Catalog = {
      load: () => Promise.resolve(new Map(values)),
      save: (given) => {
        for (const [name, bytes] of given) if (bytes !== undefined) values.set(name, bytes);
        return Promise.resolve();
      },
      close: () => Promise.resolve(),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
    const catalog = new NodeCatalog(disk);
    await catalog.saveStart('0123456789abcdef', 3);
    const groups = foundingGroups(metadata, 1);
    await catalog.saveMembership({ clusterId: 'cd'.repeat(16), nodeId: 5, clusterEpoch: 2, groups, metadata });
    const good = new Map(values);
    await fc.assert(
      fc.property(fc.constantFrom(...good.keys()), changes, async (name, list) => {
        values.set(name, changed(good.get(name) ?? new Uint8Array(0), list));
        await catalog.load().catch((error: unknown) => {
          expect(isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'IncompatibleVersion')).toBe(true);
        });
        values.set(name, good.get(name) ?? new Uint8Array(0));
      }),
      { numRuns: 1_500 },
    );
  });
});
