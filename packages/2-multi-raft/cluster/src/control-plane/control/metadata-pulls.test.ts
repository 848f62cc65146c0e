import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { MetadataView } from '../metadata/metadata-view.js';
import { MetadataPulls, type MetadataPullsOptions } from './metadata-pulls.js';

test('a lagging replica of group 0 pulls the metadata, even if another peer lags too', async () => {
  const world = new VirtualWorld();
  const view = new MetadataView();
  const call = vi.fn<() => Promise<unknown>>(async () => view.state);
  const parts = { groups: { hasGroup: () => true }, peers: { call } } as unknown as MetadataPullsOptions;
  const pulls = new MetadataPulls({ ...parts, runtime: world.createRuntime(), view, replicaWaitMs: 500 });
  for (let beat = 0; beat <= 5; beat++) {
    expect(call).not.toHaveBeenCalled();
    pulls.onHeartbeat(2, { topologyVersion: 0, routingVersion: 0 });
    pulls.onHeartbeat(3, { topologyVersion: 0, routingVersion: 1 });
    await world.advance(100);
  }
  expect(call).toHaveBeenCalledOnce();
});
