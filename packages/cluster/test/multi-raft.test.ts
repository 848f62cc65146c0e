import { utf8Decode, utf8Encode } from '@flotilla/bytes';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { describe, expect, test } from 'vitest';
import { MultiRaft, type MultiRaftOptions } from '../src/index.js';
import { BUSY_SENDS, SEND_DELAY_MS } from '../src/host/raft-loop/delayed-send.js';
import { RecordingMachine } from './world/recording-machine.js';

const addressOf = (id: number): string => `mem://n${id}:1`;

/** Nodes over real storage in memory files and the memory network. */
class Fleet {
  readonly world = new VirtualWorld({ seed: 8 });
  readonly network = new MemoryNetwork({ runtime: this.world.createRuntime(), latency: 1 });
  readonly files = new Map<number, MemoryFiles>();
  readonly nodes = new Map<number, MultiRaft>();
  readonly machines = new Map<string, RecordingMachine>();

  async start(id: number, members: readonly number[], options: Partial<MultiRaftOptions> = {}): Promise<MultiRaft> {
    const runtime = this.world.createRuntime();
    const files = this.files.get(id) ?? new MemoryFiles();
    this.files.set(id, files);
    const node = new MultiRaft({
      id,
      members: new Map(members.map((member) => [member, addressOf(member)])),
      storage: await this.world.settle(openStorage({ files, runtime })),
      transports: [this.network.transport(`n${id}`, { runtime })],
      stateMachine: (group) => {
        const machine = new RecordingMachine();
        this.machines.set(`${id}/${group}`, machine);
        return machine;
      },
      runtime,
      ...options,
    });
    await this.world.settle(node.start());
    this.nodes.set(id, node);
    return node;
  }

  async stop(id: number): Promise<void> {
    await this.world.settle(this.nodes.get(id)?.stop() ?? Promise.resolve());
    this.nodes.delete(id);
  }

  async stopAll(): Promise<void> {
    for (const id of this.nodes.keys()) await this.stop(id);
  }

  texts(id: number, group: number): readonly string[] {
    return this.machines.get(`${id}/${group}`)?.texts ?? [];
  }
}

describe('MultiRaft: many groups, placed by the caller', () => {
  test('commands from any node reach the leader of each group, and a restart reopens the groups', async () => {
    const fleet = new Fleet();
    const { world } = fleet;
    const groups = [1, 2, 3, 4, 5];
    for (const id of [1, 2, 3]) await fleet.start(id, [1, 2, 3]);
    for (const node of fleet.nodes.values()) {
      for (const group of groups) await world.settle(node.addGroup(group, [3, 1, 2]));
    }
    for (const group of groups) {
      for (const [id, node] of fleet.nodes) {
        const { result } = await world.settle(node.propose(group, utf8Encode(`${id}`)));
        expect(utf8Decode(result)).toBe(`${id}#${id - 1}`);
      }
    }
    for (const id of [1, 2, 3]) await fleet.stop(id);
    for (const id of [1, 2, 3]) await fleet.start(id, [1, 2, 3]);
    const node = fleet.nodes.get(2) as MultiRaft;
    expect(node.groupIds()).toEqual(groups);
    await world.settle(node.propose(4, utf8Encode('again')));
    await world.settle(node.read(4));
    expect(fleet.texts(2, 4)).toEqual(['1', '2', '3', 'again']);
    await fleet.stopAll();
  });

  test('a replica moves: the new one joins as a learner, and one conf change promotes it and removes the old one', async () => {
    const fleet = new Fleet();
    const { world } = fleet;
    for (const id of [1, 2, 3]) await fleet.start(id, [1, 2, 3]);
    for (const node of fleet.nodes.values()) await world.settle(node.addGroup(7, [1, 2, 3]));
    await world.settle(fleet.nodes.get(1)!.propose(7, utf8Encode('before')));
    const fresh = await fleet.start(4, [1, 2, 3, 4]);
    for (const id of [1, 2, 3])
      fleet.nodes.get(id)!.setMembers(new Map([1, 2, 3, 4].map((member) => [member, addressOf(member)])));
    await world.settle(fresh.joinGroup(7));
    const leader = fleet.nodes.get(await world.settle(fleet.nodes.get(1)!.whenLeader(7))) as MultiRaft;
    const leaving = [1, 2, 3].find((id) => id !== leader.id) as number;
    await world.settle(leader.changeMembers(7, [{ addLearner: 4 }]));
    await world.runUntil(() => fleet.texts(4, 7).length === 1);
    await world.settle(leader.changeMembers(7, [{ addVoter: 4 }, { remove: leaving }]));
    await world.runUntil(() => leader.status(7).confState.votersOutgoing.length === 0);
    await world.settle(fleet.nodes.get(leaving)!.removeGroup(7));
    const voters = [1, 2, 3, 4].filter((id) => id !== leaving);
    expect(leader.status(7)).toMatchObject({ members: voters, learners: [] });
    expect(fleet.nodes.get(leaving)!.groupIds()).toEqual([]);
    await fleet.stop(voters.find((id) => id !== leader.id && id !== 4) as number);
    expect(utf8Decode((await world.settle(fresh.propose(7, utf8Encode('after')))).result)).toBe('after#1');
    await fleet.stopAll();
  });

  test('a proposal waits for a leader, and fails definitely if none is elected', async () => {
    const fleet = new Fleet();
    const { world } = fleet;
    const node = await fleet.start(1, [1, 2, 3]);
    await world.settle(node.addGroup(1, [1, 2, 3]));
    const alone = await world.settle(
      node.propose(1, utf8Encode('x'), { timeoutMs: 3_000 }).catch((error: unknown) => error),
    );
    expect(alone).toMatchObject({ code: 'Timeout', outcome: 'definite' });
    const waiting = node.propose(1, utf8Encode('y'));
    await world.settle((await fleet.start(2, [1, 2, 3])).addGroup(1, [1, 2, 3]));
    expect(utf8Decode((await world.settle(waiting)).result)).toBe('y#0');
    await fleet.stopAll();
  });

  test('commands go to the group of a vShard', async () => {
    const fleet = new Fleet();
    const node = await fleet.start(1, [1], {
      groupOfVshard: (vshard) => (vshard < 512 ? 1 + (vshard % 2) : undefined),
    });
    for (const group of [1, 2]) await fleet.world.settle(node.addGroup(group, [1]));
    expect(await fleet.world.settle(node.proposeToVshard(3, utf8Encode('odd')))).toMatchObject({ group: 2 });
    await expect(node.proposeToVshard(600, utf8Encode('x'))).rejects.toMatchObject({ code: 'VShardNotMapped' });
    await fleet.stopAll();
  });

  test('invalid arguments and calls in the wrong state are rejected at once', async () => {
    const fleet = new Fleet();
    const node = await fleet.start(1, [1, 2]);
    await expect(node.addGroup(1, [2])).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(node.addGroup(1.5, [1])).rejects.toThrow('must be an integer ≥ 0, got 1.5');
    await expect(node.propose(9, utf8Encode('x'))).rejects.toMatchObject({ code: 'GroupNotFound' });
    await fleet.world.settle(node.addGroup(1, [1]));
    await expect(node.changeMembers(1, [])).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(node.changeMembers(1, [{ add: 2 } as never])).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect(() => node.setMembers(new Map([[2, addressOf(2)]]))).toThrow('node 1 is not among the members');
    await fleet.stopAll();
    await expect(node.propose(1, utf8Encode('x'))).rejects.toMatchObject({ code: 'Shutdown' });
  });
});

describe('MultiRaft: a group of three', () => {
  const command = utf8Encode('x');

  async function elected() {
    const fleet = new Fleet();
    const { world, nodes } = fleet;
    for (const id of [1, 2, 3]) await world.settle((await fleet.start(id, [1, 2, 3])).addGroup(1, [1, 2, 3]));
    await world.settle(nodes.get(1)!.propose(1, command));
    const leader = nodes.get(await nodes.get(1)!.whenLeader(1))!;
    const followers = [...nodes.values()].filter((node) => node !== leader) as [MultiRaft, MultiRaft];
    return { fleet, world, leader, followers };
  }

  test('quiesces when idle, and still replaces a failed leader', async () => {
    const { fleet, world, leader, followers } = await elected();
    await world.runUntil(() => [leader, ...followers].every((node) => node.status(1).quiescent));
    await fleet.stop(leader.id);
    await world.advance(300);
    expect(followers.map((node) => node.status(1).role)).toContain('leader');
    await fleet.stopAll();
  });

  test('a proposal at the leader times out with an unknown outcome, and its late result is not given to another proposal', async () => {
    const { fleet, world, leader } = await elected();
    const hasty = world.settle(leader.propose(1, command, { timeoutMs: 1 }));
    await expect(hasty).rejects.toMatchObject({ code: 'Timeout', outcome: 'unknown' });
    expect(utf8Decode((await world.settle(leader.propose(1, utf8Encode('y')))).result)).toBe('y#2');
    await fleet.stopAll();
  });

  test('a proposal during a transfer goes to the next leader', async () => {
    const { fleet, world, leader, followers } = await elected();
    const both = Promise.all([leader.transferLeadership(1, followers[0].id), leader.propose(1, command)]);
    expect(utf8Decode((await world.settle(both))[1].result)).toBe('x#1');
    await fleet.stopAll();
  });

  test.each([
    ['at once from an idle leader', 1, 0],
    ['after a bounded wait from a busy one', 2 * BUSY_SENDS, SEND_DELAY_MS],
  ])('followers learn the last commit %s', async (_, proposals, waitMs) => {
    const { fleet, world, leader, followers } = await elected();
    for (let sent = 0; sent < proposals; sent++) await world.settle(leader.propose(1, command));
    await world.advance(waitMs + 1.5);
    for (const { id } of followers) expect(fleet.texts(id, 1)).toHaveLength(1 + proposals);
    await fleet.stopAll();
  });
});
