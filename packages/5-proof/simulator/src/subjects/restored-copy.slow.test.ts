import { backupStream } from '@flotilla/client/internal/backup';
import { groupsWithSessions } from '@flotilla/kv/internal/endpoint';
import { expect, test } from 'vitest';
import { RealCluster } from '../../../../3-store/client/test/real-cluster.js';
import { withRestoredCopy } from './restored-copy.js';

const TENANTS = Array.from({ length: 6 }, (_, at) => `tenant-${at}`);

test.each([
  ['linearizable', 'has ended'],
  ['stale', 'has ended'],
  ['stale', 'is not routed'],
] as const)('a %s backup restores every keyspace, if a split between them %s', async (consistency, split) => {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 2 } });
  const db = await cluster.connect();
  await cluster.settle(Promise.all(TENANTS.map((name) => db.keyspace(name).put('key', name))));
  await cluster.settle(db.keyspaces.isolate('tenant-0'));
  const move = db.keyspaces.isolate('tenant-1');
  move.catch(() => undefined);
  if (split === 'has ended') await cluster.settle(move);
  else {
    await cluster.until(() => (cluster.leader(4)?.node.groupStatus(4).commitIndex ?? 0) > 0);
    const survivor = cluster.leader(4)!;
    for (const node of cluster.all) if (node !== survivor) node.crash();
    expect(survivor.node.routing().keyspaces).toHaveLength(1);
  }
  const backup: Uint8Array[] = [];
  const file = new WritableStream<Uint8Array>({ write: (chunk) => void backup.push(chunk) });
  await cluster.settle(backupStream(async () => db, { software: 'test' }, { consistency }).pipeTo(file));
  const server = { runtime: cluster.virtual.createRuntime(), groups: groupsWithSessions() };
  const restored = withRestoredCopy(backup, server, async (copy) => {
    const pairs = await Promise.all(TENANTS.map((name) => copy.keyspace(name).get('key')));
    const groups = (await copy.keyspaces.list()).map(({ group }) => group);
    return [pairs.map((pair) => pair?.text()), groups.slice(0, 2), await copy.keyspaces.isolate('tenant-2')];
  });
  expect(await cluster.settle(restored)).toEqual([TENANTS, [3, 4], 5]);
});
