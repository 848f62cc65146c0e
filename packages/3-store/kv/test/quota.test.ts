import { ALL_KEYS, type Command, deleteRangeOperation, encodeCommand, putOperation } from '@flotilla/protocol/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { KvWorld } from './kv-world.js';
import { RawClient } from './raw-client.js';

const proposal = (operation: Command['operation']): Uint8Array =>
  encodeSessionEnvelope({ kind: 'bare', command: encodeCommand({ keyspace: 1, operation }) });

test('a leader rejects writes while a follower is over its quota, until that follower has space again', async () => {
  const world = new KvWorld({
    config: { numGroups: 1, electionTimeoutMs: 500 },
    nodeOptions: (name) => ({ quotaBytes: name === 'c' ? 500_000 : 0 }),
  });
  await world.startCluster('a', 'b', 'c');
  const small = world.all[2]!;
  const leader = world.all[0]!;
  if (!leader.leads(1)) await world.settle(leader.node.transfer(1, leader.node.nodeId));
  await world.until(() => leader.leads(1));
  const client = new RawClient(world);
  const put = async (key: number): Promise<unknown> => {
    const operation = putOperation(new TextEncoder().encode(`key ${key}`), new Uint8Array(10_000));
    return await world.settle(client.propose(leader, 1, proposal(operation)).catch((error: unknown) => error));
  };
  let refusal: unknown;
  for (let key = 0; key < 1_000 && !(refusal instanceof Error); key++) {
    refusal = await put(key);
    await world.virtual.advance(100);
  }
  expect(refusal).toMatchObject({ code: 'QuotaExceeded', details: { node: small.node.nodeId, quota: 'data' } });
  expect(leader.groups.quota.state).toBe('room');
  expect(small.groups.machine(1)!.store.stats.bytes).toBeLessThan(700_000);

  await world.settle(client.propose(leader, 1, proposal(deleteRangeOperation(ALL_KEYS))));
  await world.virtual.advance(5_000);
  expect(await put(0)).toMatchObject({ answer: { kind: 'put' } });
});
