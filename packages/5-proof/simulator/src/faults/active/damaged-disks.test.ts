import { expect, test } from 'vitest';
import { FaultyCluster } from '../../../test/faulty-cluster.js';
import { diskSubject } from '../../subjects/disk-subject.js';
import { activeFaults } from './active-faults.js';

test('no second disk may be damaged while a node is ready, but one of its replicas has found damage', async () => {
  const faulty = new FaultyCluster(3, {}, 'faults', diskSubject().application);
  const [{ world, cluster }, node] = [faulty, faulty.node('n2')];
  const { damage } = activeFaults(cluster);
  await world.settle(cluster.start());
  await faulty.until(() => faulty.isHealthy());
  await world.settle(node.node.snapshotNow(1));
  node.kill();
  node.disk.files.tamper('machines/1/catalog', 40, Uint8Array.of(1, 2, 3));
  damage.note('n2');
  await world.settle(node.start());
  await faulty.run(600);
  expect([node.running?.lifecycle.phase, node.failure?.code]).toEqual(['ready', 'StorageCorrupt']);
  expect(damage.allows('n3')).toBe(false);
});
