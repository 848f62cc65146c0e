import { keyspaceOfGroup, readStoredPairs, type StoredPair } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import type { FlotillaClient } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

const KEYS = 30;
const VALUE_BYTES = 100_000;
const keyspace = keyspaceOfGroup(1);

/** The pairs of an export, by key, at its last revision. */
async function exported(
  client: FlotillaClient,
  pageRead: () => void,
): Promise<{ revision: number; pairs: StoredPair[] }> {
  let revision = 0;
  let pairs: StoredPair[] = [];
  for await (const page of client.exportGroup(1)) {
    if (page.first) pairs = [];
    else expect(page.revision).toBe(revision);
    revision = page.revision;
    pairs.push(...readStoredPairs(page.pairs));
    pageRead();
  }
  return { revision, pairs };
}

test('a group export is consistent at one revision despite concurrent writes, compaction and a lost replica', async () => {
  const cluster = await RealCluster.start({
    seed: 3,
    nodeOptions: () => ({ history: { versions: 20, bytes: 100_000 } }),
  });
  const client = await cluster.connect();
  const value = new Uint8Array(VALUE_BYTES);
  const write = async (mark: number): Promise<void> => {
    value[0] = mark;
    // Written in sequence, so that a revision in the middle has some keys with this mark and some with the previous.
    for (let key = 0; key < KEYS; key++) await client.put(`key ${key}`, value.slice(), { keyspace });
  };
  await cluster.settle(write(1));
  let pages = 0;
  const export1 = exported(client, () => {
    if (pages++ === 1) cluster.leader(1)?.crash('none');
  });
  const [{ revision, pairs }] = await cluster.settle(Promise.all([export1, write(2).then(() => write(3))]));
  expect(pages).toBeGreaterThan(2);
  expect(pairs).toHaveLength(KEYS);
  for (const { modRevision, value: found, version } of pairs) {
    expect(modRevision).toBeLessThanOrEqual(revision);
    expect(version).toBe(found[0]);
  }
  // Keys are written in order, so at any one revision the marks never increase from one key to the next.
  const marks = pairs.toSorted((a, b) => number(a) - number(b)).map((pair) => pair.value[0]!);
  expect(marks).toEqual(marks.toSorted((a, b) => b - a));
  await cluster.settle(client.close());
});

function number({ key }: StoredPair): number {
  return Number(new TextDecoder().decode(key).split(' ')[1]);
}
