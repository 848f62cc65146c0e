import { expect, test } from 'vitest';
import type { ClusterNodeConfig } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const ENTRY_BYTES = 10_000;
const ENTRIES = 50;

const failing = ({ node }: ClusterWorldNode): string[] =>
  node.readiness().flatMap(({ ok, name, detail }) => (ok ? [] : [`${name}: ${detail}`]));
const isReady = (node: ClusterWorldNode): boolean => failing(node).length === 0;

/** Three ready nodes. `slow` does not lead group 1, and `throttle` makes it need ten seconds for one `write`. */
async function cluster(config: Partial<ClusterNodeConfig> = {}) {
  const limits = { messageBytesMax: ENTRY_BYTES, inflightBytesMax: ENTRY_BYTES };
  const world = new ClusterWorld({ config: { numGroups: 1, snapshotChunkBytes: ENTRY_BYTES, limits, ...config } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3) && nodes.every(isReady));
  const leader = (): ClusterWorldNode => world.leader(1) as ClusterWorldNode;
  const [slow, other] = nodes.filter((node) => node !== leader()) as [ClusterWorldNode, ClusterWorldNode];
  return {
    world,
    nodes,
    leader,
    slow,
    other,
    throttle: () => {
      for (const { name } of nodes) world.network.setBandwidth((ENTRIES * ENTRY_BYTES) / 10, name, slow.name);
    },
    write: async () => {
      for (let count = 0; count < ENTRIES; count++) {
        await world.settle(leader().node.proposeToGroup(1, new Uint8Array(ENTRY_BYTES).fill(65)));
      }
    },
    trailing: () =>
      leader()
        .node.status()
        .groups.find(({ group }) => group === 1)?.trailing,
  };
}

test.each([
  ['entries', {}, expect.any(Number)],
  ['a snapshot', { compaction: { entries: 20 } }, null],
])('a restarted node is ready when it has applied %s, and no other node waits for it', async (_, config, bytes) => {
  const { world, leader, slow, other, throttle, write, trailing } = await cluster(config);
  slow.crash();
  await write();
  const { commitIndex } = leader().node.groupStatus(1);
  throttle();
  await slow.start();
  await world.virtual.advance(3_000);
  expect(failing(slow).join()).toMatch(/replicas: catching up: .*group 1 /);
  expect(slow.node.status().groups.at(-1)).toMatchObject({ group: 1, catchingUp: true });
  expect(trailing()).toEqual([{ node: slow.node.nodeId, entries: expect.any(Number), bytes }]);

  other.crash();
  await other.start();
  await world.until(() => isReady(other));
  expect(isReady(slow)).toBe(false);

  await world.until(() => isReady(slow));
  expect(slow.node.groupStatus(1).appliedIndex).toBeGreaterThanOrEqual(commitIndex);
  expect(trailing()).toEqual([]);
});

test('a restarted node also waits for what was written while it caught up', async () => {
  const { world, leader, slow, throttle, write } = await cluster();
  slow.crash();
  await write();
  throttle();
  await slow.start();
  await world.virtual.advance(3_000);
  await write();
  const { commitIndex } = leader().node.groupStatus(1);
  await world.until(() => isReady(slow));
  expect(slow.node.groupStatus(1).appliedIndex).toBeGreaterThanOrEqual(commitIndex);
});

test('a node that was ready stays so when it falls behind, but its leader reports it and hands over to another', async () => {
  const { world, leader, slow, other, throttle, write, trailing } = await cluster();
  throttle();
  await write();
  await world.virtual.advance(2_000);
  expect(failing(slow)).toEqual([]);
  expect(trailing()).toMatchObject([{ node: slow.node.nodeId }]);
  await world.settle(leader().node.handOver({ timeoutMs: 400 }));
  expect(leader()).toBe(other);
});

test('nodes stay ready during an election, but not without a quorum', async () => {
  const { world, leader, slow, other } = await cluster();
  leader().crash();
  await world.until(() => {
    expect([...failing(slow), ...failing(other)]).toEqual([]);
    return slow.leads(1) || other.leads(1);
  });
  other.crash();
  await world.until(() => !isReady(slow), 3_000);
});

test('nodes become ready after a start into sleeping groups, and when all start together', async () => {
  const { world, nodes, slow, write } = await cluster();
  await write();
  await world.until(() => slow.node.groupStatuses().every(({ quiescent }) => quiescent));
  slow.crash();
  await slow.start();
  await world.until(() => isReady(slow), 2_000);
  for (const node of nodes) node.crash();
  for (const node of nodes) await node.start();
  await world.until(() => nodes.every(isReady), 5_000);
});
