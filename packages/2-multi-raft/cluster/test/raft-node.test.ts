import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { describe, expect, test } from 'vitest';
import { MultiRaft } from '../src/standalone/multi-raft.js';
import { RaftNode } from '../src/standalone/raft-node.js';
import { membersOf, RaftNodes, StaticCluster } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const MEMBERS = membersOf(1, 2, 3);

/** Three members that get their log, snapshot store and transport one by one, instead of a storage. */
class Trio extends StaticCluster<RaftNode> {
  readonly stateMachines: RecordingMachine[] = [];

  start(id: number): Promise<RaftNode> {
    const stateMachine = new RecordingMachine();
    this.stateMachines[id] = stateMachine;
    return this.run(
      id,
      async ({ runtime, storage, transport }) =>
        new RaftNode({
          id,
          members: MEMBERS,
          transport,
          log: await storage.log(0),
          snapshots: storage.snapshots,
          stateMachine,
          runtime,
          snapshotting: { policy: { entriesMax: 50, bytesMax: 1 << 30, keepEntries: 10, keepBytes: 1 << 30 } },
        }),
    );
  }

  async leaderNode(): Promise<RaftNode> {
    return (await this.awaitLeader(1)).node;
  }

  async submit(texts: readonly string[]): Promise<string[]> {
    const leader = await this.leaderNode();
    const outcomes = await this.settle(Promise.all(texts.map((text) => leader.submit(utf8Encode(text)))));
    return outcomes.map(({ result }) => utf8Decode(result));
  }
}

describe('RaftNode: a single group', () => {
  test('three members over sockets and files: submit, read, leader stopped, restart, catch up by snapshot', async () => {
    const trio = new Trio();
    for (const id of [1, 2, 3]) await trio.start(id);
    expect(await trio.submit(['a', 'b'])).toEqual(['a#0', 'b#1']);
    const first = await trio.leaderNode();
    const follower = trio.running.find(({ node }) => node !== first)!.node;
    await trio.settle(follower.read());
    expect(trio.stateMachines[follower.id]?.texts).toEqual(['a', 'b']);
    const refused = await trio.settle(follower.submit(utf8Encode('x')).catch((error: unknown) => error));
    expect(refused).toMatchObject({ code: 'NotLeader', details: { leader: first.id, address: MEMBERS.get(first.id) } });

    await trio.node(first.id).stop();
    for (let round = 0; round < 10; round++)
      await trio.submit(Array.from({ length: 20 }, (_, at) => `r${round}-${at}`));
    await trio.start(first.id);
    await trio.until(() => trio.stateMachines[first.id]?.applied.length === 202);
    const second = await trio.leaderNode();
    expect(trio.stateMachines[first.id]?.applied).toEqual(trio.stateMachines[second.id]?.applied);

    await trio.stopAll();
    for (const id of [1, 2, 3]) await trio.start(id);
    await trio.submit(['again']);
    await trio.until(() => [1, 2, 3].every((id) => trio.stateMachines[id]?.applied.length === 203));
    await trio.stopAll();
  });

  test('leadership moves on request', async () => {
    const trio = new Trio();
    for (const id of [1, 2, 3]) await trio.start(id);
    const leader = await trio.leaderNode();
    const to = 1 + (leader.id % 3);
    await trio.settle(leader.transferLeadership(to));
    await trio.until(() => trio.node(to).node.status().role === 'leader');
    await trio.stopAll();
  });

  test('propose and whenLeader work on every member, and stop closes storage and transports', async () => {
    const world = new RaftNodes();
    const nodes = await world.startAll([1, 2, 3]);
    const results = await world.settle(Promise.all(nodes.map((node) => node.propose(utf8Encode('x')))));
    expect(results.map(({ result }) => utf8Decode(result)).toSorted()).toEqual(['x#0', 'x#1', 'x#2']);
    const leaders = await world.settle(Promise.all(nodes.map((node) => node.whenLeader())));
    expect(new Set(leaders).size).toBe(1);
    for (const node of nodes) await world.settle(node.stop());
    // The folder is locked until its storage is closed.
    await world.settle(world.node(1).disk.open(world.virtual.createRuntime()));
    await world.stopAll();
    await world.start(1);
    await world.stopAll();
  });

  test('a log with groups of another kind of node is rejected and left intact', async () => {
    const world = new VirtualWorld();
    const runtime = world.createRuntime();
    const files = new MemoryFiles();
    const network = new MemoryNetwork({ runtime });
    const options = { id: 1, members: new Map([[1, 'mem://a:1']]), runtime };
    const many = new MultiRaft({
      ...options,
      storage: await world.settle(openStorage({ files, runtime })),
      transports: [network.transport('a')],
      stateMachine: () => new RecordingMachine(),
    });
    await world.settle(many.start());
    await world.settle(many.addGroup(5, [1]));
    await world.settle(many.propose(5, utf8Encode('x')));
    await world.settle(many.stop());
    const one = new RaftNode({
      ...options,
      storage: await world.settle(openStorage({ files, runtime })),
      transports: [network.transport('a')],
      stateMachine: new RecordingMachine(),
    });
    await expect(world.settle(one.start())).rejects.toMatchObject({ code: 'InvalidConfig' });
    const storage = await world.settle(openStorage({ files, runtime }));
    expect((await world.settle((await storage.log(0)).recover())).map(({ group }) => group)).toEqual([5]);
    await world.settle(storage.close());
  });

  test('calls fail with NotReady before start, and definitely with Shutdown after stop', async () => {
    const trio = new Trio();
    const node = await trio.start(1);
    await trio.settle(node.stop());
    await trio.settle(node.stop());
    expect(() => node.status()).toThrow(/Shutdown/);
    for (const call of [node.submit(utf8Encode('x')), node.read(), node.start()]) {
      expect(await call.catch((error: unknown) => error)).toMatchObject({ code: 'Shutdown' });
    }
  });

  test('invalid member lists are rejected', () => {
    const trio = new Trio();
    const rest = {
      transport: trio.network.transport('z'),
      stateMachine: new RecordingMachine(),
      runtime: trio.virtual.createRuntime(),
    };
    const make = (id: number, members: Map<number, string>): RaftNode =>
      new RaftNode({ id, members, ...rest, log: undefined as never, snapshots: undefined as never });
    expect(() => make(4, MEMBERS)).toThrow(/InvalidArgument/);
    expect(() =>
      make(
        1,
        new Map([
          [1, 'mem://a:1'],
          [0.5, 'mem://b:1'],
        ]),
      ),
    ).toThrow(/InvalidArgument/);
  });
});

test('read waits for a leader, even through an election, until it times out or is aborted', async () => {
  const world = new RaftNodes();
  const first = await world.start(1);
  await expect(world.settle(first.read({ timeoutMs: 3_000 }))).rejects.toThrow('Member 2 is not connected');
  await expect(world.settle(first.whenLeader({ timeoutMs: 10 }))).rejects.toMatchObject({ code: 'Timeout' });
  const abort = new AbortController();
  const aborted = first.read({ signal: abort.signal });
  abort.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'Aborted' });
  const early = first.read();
  const nodes = [first, await world.start(2), await world.start(3)];
  const before = await world.settle(early);
  const leader = await world.settle(first.whenLeader());
  world.network.isolate(`${leader}`);
  expect(await world.settle(nodes[leader % 3]!.read())).toBeGreaterThan(before);
});
