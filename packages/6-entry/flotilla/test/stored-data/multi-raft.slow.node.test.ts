// What a MultiRaft has stored opens whole after a kill, also with one voter lost.
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { MultiRaft, openNodeStorage } from '../../src/index.js';
import { Journal, SEEDS } from './applications.mjs';
import { storedAddresses } from './stored-addresses.js';
import { LEVELS, unpack } from './unpack.js';

const PATIENT = { timeoutMs: 60_000 };
const MEMBERS = new Map(SEEDS.map((address, at) => [at + 1, address]));
const CASES = LEVELS.filter((level) => level === 2 || level >= 11).flatMap((level) => [
  { level, ids: [1, 2, 3] },
  { level, ids: [2, 3] },
]);

test.for(CASES)('the groups of a MultiRaft at level $level, from $ids', async ({ level, ids }) => {
  const { folder, expected } = unpack<{ texts: Record<number, string> }>(level, 'multi-raft');
  const newTransport = await storedAddresses();
  const start = async (id: number) => {
    const storage = await openNodeStorage({ folder: join(folder, 'multi-raft', `${id}`) });
    const journals = new Map<number, Journal>();
    const stateMachine = (group: number): Journal => journals.set(group, new Journal()).get(group)!;
    const node = new MultiRaft({ id, members: MEMBERS, storage, transports: [newTransport()], stateMachine });
    onTestFinished(() => node.stop());
    await node.start();
    return { node, journals };
  };
  const started = await Promise.all(ids.map(start));
  for (const group of [1, 2, 3]) {
    await started[0]!.node.propose(group, Buffer.from('later'), PATIENT);
    for (const { node, journals } of started) {
      expect(node.groupIds()).toEqual([1, 2, 3]);
      await node.read(group, PATIENT);
      expect(await text(journals.get(group)!.snapshot().read())).toBe(`${expected.texts[group]}later`);
      expect(node.status(group).members).toEqual([1, 2, 3]);
    }
  }
});
