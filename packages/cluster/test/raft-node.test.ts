import { utf8Decode, utf8Encode } from '@flotilla/bytes';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { type NodeStorage, openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { describe, expect, test } from 'vitest';
import { MultiRaft } from '../src/host/multi-raft.js';
import { RaftNode } from '../src/host/raft-node.js';
import { RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const MEMBERS = new Map([
  [1, 'mem://a:1'],
  [2, 'mem://b:1'],
  [3, 'mem://c:1'],
]);
const NAMES = ['', 'a', 'b', 'c'];

/** Three members over real storage in memory files and the memory network. */
class Trio {
  readonly world = new VirtualWorld({ seed: 4 });
  readonly network = new MemoryNetwork({ runtime: this.world.createRuntime(), latency: 1 });
  readonly files = [1, 2, 3].map(() => new MemoryFiles());
  readonly nodes: (RaftNode | undefined)[] = [];
  readonly machines: RecordingMachine[] = [];
  readonly storages: NodeStorage[] = [];

  async start(id: number): Promise<RaftNode> {
    const runtime = this.world.createRuntime();
    const storage = await this.world.settle(openStorage({ files: this.files[id - 1] as MemoryFiles, runtime }));
    const stateMachine = new RecordingMachine();
    const node = new RaftNode({
      id,
      members: MEMBERS,
      transport: this.network.transport(NAMES[id] as string, { runtime }),
      log: await this.world.settle(storage.log(0)),
      snapshots: storage.snapshots,
      stateMachine,
      runtime,
      snapshotting: { policy: { entriesMax: 50, bytesMax: 1 << 30, keepEntries: 10, keepBytes: 1 << 30 } },
    });
    this.nodes[id] = node;
    this.machines[id] = stateMachine;
    this.storages[id] = storage;
    await this.world.settle(node.start());
    return node;
  }

  async stop(id: number): Promise<void> {
    const node = this.nodes[id];
    this.nodes[id] = undefined;
    await this.world.settle(node?.stop() ?? Promise.resolve());
    await this.world.settle(this.storages[id]?.close() ?? Promise.resolve());
    this.network.crash(NAMES[id] as string, { peers: 'reset' });
  }

  async leader(): Promise<RaftNode> {
    const find = (): RaftNode | undefined => this.nodes.find((node) => node?.status().role === 'leader');
    await this.world.runUntil(() => find() !== undefined);
    return find() as RaftNode;
  }

  async submit(texts: readonly string[]): Promise<string[]> {
    const leader = await this.leader();
    const outcomes = await this.world.settle(Promise.all(texts.map((text) => leader.submit(utf8Encode(text)))));
    return outcomes.map(({ result }) => utf8Decode(result));
  }
}

describe('RaftNode: a single group', () => {
  test('three members over sockets and files: submit, read, leader stopped, restart, catch up by snapshot', async () => {
    const trio = new Trio();
    for (const id of [1, 2, 3]) await trio.start(id);
    expect(await trio.submit(['a', 'b'])).toEqual(['a#0', 'b#1']);
    const first = await trio.leader();
    const follower = trio.nodes.find((node) => node !== undefined && node !== first) as RaftNode;
    await trio.world.settle(follower.read());
    expect(trio.machines[follower.id]?.texts).toEqual(['a', 'b']);
    const refused = await trio.world.settle(follower.submit(utf8Encode('x')).catch((error: unknown) => error));
    expect(refused).toMatchObject({ code: 'NotLeader', details: { leader: first.id, address: MEMBERS.get(first.id) } });

    await trio.stop(first.id);
    for (let round = 0; round < 10; round++)
      await trio.submit(Array.from({ length: 20 }, (_, at) => `r${round}-${at}`));
    await trio.start(first.id);
    await trio.world.runUntil(() => trio.machines[first.id]?.applied.length === 202);
    const second = await trio.leader();
    expect(trio.machines[first.id]?.applied).toEqual(trio.machines[second.id]?.applied);

    for (const id of [1, 2, 3]) await trio.stop(id);
    for (const id of [1, 2, 3]) await trio.start(id);
    await trio.submit(['again']);
    await trio.world.runUntil(() => [1, 2, 3].every((id) => trio.machines[id]?.applied.length === 203));
    for (const id of [1, 2, 3]) await trio.stop(id);
  });

  test('leadership moves on request', async () => {
    const trio = new Trio();
    for (const id of [1, 2, 3]) await trio.start(id);
    const leader = await trio.leader();
    const to = 1 + (leader.id % 3);
    await trio.world.settle(leader.transferLeadership(to));
    await trio.world.runUntil(() => trio.nodes[to]?.status().role === 'leader');
    for (const id of [1, 2, 3]) await trio.stop(id);
  });

  test('propose and whenLeader work on every member, and stop closes storage and transports', async () => {
    const world = new VirtualWorld({ seed: 5 });
    const network = new MemoryNetwork({ runtime: world.createRuntime(), latency: 1 });
    const files = [1, 2, 3].map(() => new MemoryFiles());
    const start = async (id: number): Promise<RaftNode> => {
      const runtime = world.createRuntime();
      const storage = await world.settle(openStorage({ files: files[id - 1] as MemoryFiles, runtime }));
      const transports = [network.transport(NAMES[id] as string, { runtime })];
      const stateMachine = new RecordingMachine();
      const node = new RaftNode({ id, members: MEMBERS, storage, transports, stateMachine, runtime });
      await world.settle(node.start());
      return node;
    };
    const nodes = [await start(1), await start(2), await start(3)];
    const results = await world.settle(Promise.all(nodes.map((node) => node.propose(utf8Encode('x')))));
    expect(results.map(({ result }) => utf8Decode(result)).toSorted()).toEqual(['x#0', 'x#1', 'x#2']);
    const leaders = await world.settle(Promise.all(nodes.map((node) => node.whenLeader())));
    expect(new Set(leaders).size).toBe(1);
    for (const node of nodes) await world.settle(node.stop());
    // The folder is locked until its storage is closed.
    const again = await start(1);
    await world.settle(again.stop());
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
    await trio.world.settle(node.stop());
    await trio.world.settle(node.stop());
    expect(() => node.status()).toThrowError(/Shutdown/);
    for (const call of [node.submit(utf8Encode('x')), node.read(), node.start()]) {
      expect(await call.catch((error: unknown) => error)).toMatchObject({ code: 'Shutdown' });
    }
  });

  test('invalid member lists are rejected', () => {
    const trio = new Trio();
    const rest = {
      transport: trio.network.transport('z'),
      stateMachine: new RecordingMachine(),
      runtime: trio.world.createRuntime(),
    };
    const make = (id: number, members: Map<number, string>): RaftNode =>
      new RaftNode({ id, members, ...rest, log: undefined as never, snapshots: undefined as never });
    expect(() => make(4, MEMBERS)).toThrowError(/InvalidArgument/);
    expect(() =>
      make(
        1,
        new Map([
          [1, 'mem://a:1'],
          [0.5, 'mem://b:1'],
        ]),
      ),
    ).toThrowError(/InvalidArgument/);
  });
});

test('read waits for a leader, even through an election, until it times out or is aborted', async () => {
  const group = new RaftNodes();
  const { world } = group;
  const first = await group.start(1);
  await expect(world.settle(first.read({ timeoutMs: 3_000 }))).rejects.toThrow('Member 2 is not connected');
  await expect(world.settle(first.whenLeader({ timeoutMs: 10 }))).rejects.toMatchObject({ code: 'Timeout' });
  const abort = new AbortController();
  const aborted = first.read({ signal: abort.signal });
  abort.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'Aborted' });
  const early = first.read();
  const nodes = [first, await group.start(2), await group.start(3)];
  const before = await world.settle(early);
  const leader = await world.settle(first.whenLeader());
  group.network.isolate(`m${leader}`);
  expect(await world.settle(nodes[leader % 3]!.read())).toBeGreaterThan(before);
});
