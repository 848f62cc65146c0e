import { describe, expect, test } from 'vitest';
import { ObservedCluster } from '../../src/observation/observed-cluster.js';
import type { Observation } from '../../src/observation/observation.js';
import { clusterEpoch, metadataVersions, oneCluster, readyOnce } from '../../src/invariants/control-plane-rules.js';
import { SyntheticCluster } from '../../test/synthetic-cluster.js';

describe('cluster epoch', () => {
  const cluster = (): SyntheticCluster => new SyntheticCluster(clusterEpoch()).opened();
  const bumped = (c: SyntheticCluster, node: number, epoch: number, life = 1): SyntheticCluster =>
    c.observe({ kind: 'cluster-event', node: `n${node}`, life, event: { name: 'epoch.bumped', epoch } });

  test('accepts one epoch per leadership, even if it is reported twice or late', () => {
    expect(() => bumped(bumped(bumped(bumped(cluster(), 1, 1), 1, 1), 2, 3), 3, 2)).not.toThrow();
  });

  test('detects an epoch that is acquired twice, by two nodes or across a restart', () => {
    expect(() => bumped(bumped(cluster(), 1, 1), 2, 1)).toThrow(
      /^cluster-epoch: life 1 of n2 acquired epoch 1, which life 1 of n1 had/,
    );
    expect(() => bumped(bumped(cluster(), 1, 1), 1, 1, 2)).toThrow(/^cluster-epoch: life 2 of n1/);
  });

  test('detects an epoch that decreases on a node, except across a restart', () => {
    const c = cluster().polls(1, { epoch: 3 }).polls(1, { epoch: 3 });
    expect(() => c.polls(1, { epoch: 2 })).toThrow(/^cluster-epoch: the epoch that n1 has seen fell from 3 to 2/);
    expect(() => c.restarts(1).polls(1, { epoch: 1 })).not.toThrow();
  });
});

describe('a node becomes ready once', () => {
  const phases =
    (...names: readonly ('starting' | 'joining' | 'restarting' | 'ready' | 'failed' | 'stopping')[]) =>
    () => {
      const c = new SyntheticCluster(readyOnce()).starts(1);
      for (const phase of names) {
        c.observe({
          kind: 'cluster-event',
          node: 'n1',
          life: 1,
          event: { name: 'lifecycle.changed', phase, detail: '' },
        });
      }
    };

  test('accepts the phases from startup to shutdown', () => {
    expect(phases('joining', 'joining', 'ready', 'ready', 'stopping')).not.toThrow();
    expect(phases('restarting', 'ready', 'failed', 'stopping')).not.toThrow();
  });

  test('detects a node that leaves ready, or becomes ready after failing or without joining', () => {
    expect(phases('joining', 'ready', 'joining')).toThrow(/^ready-once: n1 was ready, and now it is joining/);
    expect(phases('restarting', 'failed', 'ready')).toThrow(/^ready-once: n1 was failed/);
    expect(phases('ready')).toThrow(/^ready-once: n1 was starting/);
  });
});

describe('versions of metadata', () => {
  const cluster = (): SyntheticCluster => new SyntheticCluster(metadataVersions()).opened();

  test('accepts versions that increase, or are older after a restart', () => {
    const c = cluster()
      .polls(1, { metadataIndex: 5, topologyVersion: 2 })
      .polls(1, { metadataIndex: 7, topologyVersion: 3 });
    expect(() => c.restarts(1).polls(1, { metadataIndex: 5, topologyVersion: 2 })).not.toThrow();
  });

  test.each(['metadataIndex', 'topologyVersion', 'routingVersion'] as const)('detects a decrease of %s', (field) => {
    const c = cluster().polls(1, { metadataIndex: 5, topologyVersion: 5, routingVersion: 5 });
    const next = { metadataIndex: 6, topologyVersion: 6, routingVersion: 6, [field]: 4 };
    expect(() => c.polls(1, next)).toThrow(/^metadata-versions: n1 knew topology 5, routing 5 and level 1 at index 5/);
  });

  test('detects two nodes with different versions at the same index', () => {
    const c = cluster().polls(1, { metadataIndex: 5, routingVersion: 2 });
    expect(() => c.polls(2, { metadataIndex: 5, routingVersion: 3 })).toThrow(
      /^metadata-versions: n2 knows .* routing 3 and level 1 at index 5, and elsewhere/,
    );
  });
});

describe('one cluster', () => {
  const cluster = (): SyntheticCluster => new SyntheticCluster(oneCluster()).opened();

  test('accepts nodes that belong to the same cluster, or to none yet', () => {
    expect(() => cluster().polls(1, {}).polls(2, { clusterId: null, id: 0 }).polls(2, {}).polls(3, {})).not.toThrow();
  });

  test('detects two clusters from one list of seeds', () => {
    expect(() =>
      cluster()
        .polls(1, {})
        .polls(2, { clusterId: 'f'.repeat(32) }),
    ).toThrow(/^one-cluster: n2 belongs to cluster ffff/);
  });

  test('detects that a second cluster is founded', () => {
    const founded = (node: string, clusterId: string): Observation => ({
      kind: 'cluster-event',
      node,
      life: 1,
      event: { name: 'founding.founded', clusterId, forced: false },
    });
    const rule = oneCluster();
    const observe = (observation: Observation): void => rule.observe?.(observation, new ObservedCluster());
    observe(founded('n1', 'a'.repeat(32)));
    expect(() => observe(founded('n1', 'b'.repeat(32)))).toThrow(/^one-cluster: n1 belongs to cluster bbbb/);
  });

  test('detects two nodes with the same id', () => {
    expect(() => cluster().polls(1, {}).polls(2, { id: 1 })).toThrow(/^one-cluster: n2 and n1 are both node 1/);
  });
});
