import { utf8Encode } from '@flotilla/bytes/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import type { ResolvedNodeOptions } from '../src/control-plane/node/node-options.js';
import { ReservedReplica } from '../src/control-plane/reserved-replica.js';
import { SessionStateMachine, type StateMachine } from '../src/index.js';
import { ClusterWorld } from './world/cluster-world.js';
import { DiskMachine, MachineDisk } from './world/disk-machine.js';

type Kind = 'with fork' | 'in memory' | 'on disk';

/** One member with one data group, which has a command of each of the vShards 0 to 3. */
async function started() {
  const disk = new MachineDisk();
  let kind: Kind = 'with fork';
  const world = new ClusterWorld({
    config: { numGroups: 1, rebalanceIntervalMs: 0 },
    nodeOptions: (): Partial<ResolvedNodeOptions> => ({ machineFolders: disk }),
    wrap(machine) {
      if (kind === 'in memory') Object.assign(machine, { fork: undefined });
      return new SessionStateMachine<StateMachine>(kind === 'on disk' ? new DiskMachine(disk) : machine);
    },
  });
  const member = world.node('a');
  await world.startCluster('a');
  await world.virtual.advance(5_000);
  for (const vshard of [0, 1, 2, 3]) {
    const command = encodeSessionEnvelope({ kind: 'bare', command: utf8Encode(String(vshard)) });
    await world.settle(member.node.proposeToVshard(vshard, command));
  }
  const start = async (next: Kind): Promise<void> => {
    kind = next;
    await member.start();
    await world.virtual.advance(10_000);
  };
  const texts = (): unknown[] =>
    [1, 2].map((group) => (kind === 'on disk' ? disk.texts(group) : member.machines.get(group)?.texts)?.join());
  return { world, member, disk, start, texts };
}

test.for<Kind>(['in memory', 'on disk'])(
  'a machine %s without fork waits for a snapshot of the split',
  async (kind) => {
    const { world, member, disk, start, texts } = await started();
    await world.settle(member.node.split(1));
    await member.stop();
    await start(kind);
    await expect(world.settle(member.node.whenReady())).rejects.toMatchObject({ code: 'InvalidConfig' });
    expect(disk.folders.size).toBe(0);
    await member.stop();

    await start('with fork');
    expect(texts()).toEqual(['0,2', '1,3']);
    await world.settle(member.node.snapshotNow(1));
    await member.stop();

    await start(kind);
    expect(texts()).toEqual(['0,2', '1,3']);
    await expect(world.settle(member.node.split(1))).rejects.toMatchObject({ code: 'InvalidArgument' });
    const reserved = await world.settle(ReservedReplica.reserve(member.node, 1, new AbortController().signal));
    expect(reserved.position().splits).toBe(1);
  },
);

test.for<Kind>(['in memory', 'on disk'])('a machine %s without fork ends a split that has forked', async (kind) => {
  const { world, member, start, texts } = await started();
  vi.spyOn(member.node.internals().requireMember().data.groups, 'readIndex').mockRejectedValue(new Error('held up'));
  member.node.split(1).catch(() => undefined);
  await world.virtual.advance(5_000);
  expect(member.node.pendingSplits()).toHaveLength(1);
  await world.settle(member.node.snapshotNow(1));
  await member.stop();

  await start(kind);
  expect(member.node.pendingSplits()).toEqual([]);
  expect(texts()).toEqual(['0,2', '1,3']);
});

test('a new replica of a machine without fork gets a snapshot in place of an old split', async () => {
  const { world, member, start } = await started();
  await world.settle(member.node.split(1));
  await world.settle(member.node.snapshotNow(1));
  await member.stop();
  await start('in memory');
  const joined = [world.node('b'), world.node('c')];
  for (const each of joined) await each.start({ seeds: [member.address] });
  await world.allReady(member, ...joined);
  await world.settle(member.node.rebalance());
  await world.until(() => joined.some(({ machines }) => machines.get(1)?.texts.join() === '0,2'));
  await world.virtual.advance(1_000);
  expect(joined.flatMap((each) => each.eventsNamed('group.stopped'))).toEqual([]);
});
