import { EMPTY_TOPOLOGY, initialRoutingTable, withNode } from '@flotilla/routing/internal';
import { expect, test, vi } from 'vitest';
import { until } from '../../../../../1-basics/runtime/test/real-io.js';
import { applyMetadata, targetsOf } from '../metadata/apply-metadata.js';
import { MetadataView } from '../metadata/metadata-view.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { ManualMoves } from './manual-moves.js';
import type { NodeLoad } from '../rebalancer/node-load.js';

/** Node 1 holds two groups of 1,000 bytes. Node 2 holds none, and has a quota of 500 bytes. A split only begins. */
function twoNodes({ vshardBytes = 1 }) {
  const node = { name: undefined, state: 'active', voter: true, versions: { min: 1, max: 1 }, spkiPins: [] } as const;
  const topology = [1, 2].reduce(
    (nodes, id) => withNode(nodes, { ...node, id, addresses: [`mem://n${id}:1`], incarnation: String(id).repeat(16) }),
    EMPTY_TOPOLOGY,
  );
  const routing = initialRoutingTable({ nodes: [1], dataGroups: 2, replicationFactor: 1 });
  const founded = { clusterId: 'aa'.repeat(16), replicationFactor: 1, targets: targetsOf(routing) };
  const view = new MetadataView({ ...EMPTY_METADATA, ...founded, topology, routing });
  const groups = [1, 2].map((group) => ({ group, writes: 0, reads: 0, bytes: 1_000, canFork: true }));
  const memory = { quotas: [{ quota: 'data', used: 0, limit: 500 }], replicas: new Map() };
  const loads: NodeLoad[] = [
    { node: 1, labels: [], hears: [], cpu: 0, groups },
    { node: 2, labels: [], hears: [], cpu: 0, groups: [], memory },
  ];
  const proposed: MetadataEntry[] = [];
  const propose = async (entry: MetadataEntry): Promise<never> => {
    expect(applyMetadata(view.state, entry, { index: 1, term: 1 }).result).not.toBeInstanceOf(Error);
    proposed.push(entry);
    throw new Error('proposed');
  };
  const metadata = { state: view.state, acting: true, propose };
  const moves = new ManualMoves({
    view,
    metadata,
    preparation: { run: async () => undefined },
    loads: { read: async () => loads },
    sizes: { of: async () => [vshardBytes, 0, 1_000 - vshardBytes] },
    leaders: { nodeId: 1, leaderOf: () => 1, learnLeader: () => undefined, forwarders: () => [] },
    commands: { transferLeadership: async () => undefined },
    stopping: new AbortController().signal,
  });
  return { moves, proposed, view, metadata, loads };
}

test('a vShard that would not fit on its node is refused before it is split off', async () => {
  const { moves, proposed } = twoNodes({ vshardBytes: 600 });
  await expect(moves.migrate(0, 2, {})).rejects.toMatchObject({
    code: 'QuotaExceeded',
    details: { used: 600, node: 2 },
  });
  expect(proposed).toEqual([]);
});

test('a migration whose move is cancelled ends with an error, and does not begin it again', async () => {
  const { moves, view, metadata, loads } = twoNodes({});
  const routing = { ...view.state.routing, vshards: view.state.routing.vshards.map((_, at) => (at === 0 ? 1 : 2)) };
  const atRest = { ...view.state, routing, index: 1 };
  view.offer(atRest);
  loads[1] = { node: 2, labels: [], hears: [], cpu: 0, groups: [] };
  const propose = vi.spyOn(metadata, 'propose').mockImplementation(async (entry) => {
    view.offer(applyMetadata(view.state, entry, { index: 2, term: 1 }).state);
    return undefined as never;
  });
  const watch = vi.spyOn(view, 'watch');
  const migration = moves.migrate(0, 2, {});
  await until(() => view.state.index === 2 && watch.mock.calls.length > 0);
  view.offer({ ...atRest, index: 3 });
  await expect(migration).rejects.toMatchObject({ code: 'Aborted' });
  expect(propose).toHaveBeenCalledOnce();
});
