import { expect, test } from 'vitest';
import { type Command, MultiRaft, type ProposalSink, SessionStateMachine } from '../src/index.js';
import { ClusterWorld } from './world/cluster-world.js';
import { membersOf, RaftNodes, StaticCluster } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

/** From this size on, the log keeps the array that it is given. */
const BYTES = 16_384;
const IDS = [1, 2, 3];

/** Keeps each command as its state, changes that, and returns it to callers. */
class KeepingMachine extends RecordingMachine {
  readonly kept: Uint8Array[] = [];

  override apply(commands: readonly Command[]) {
    for (const { data } of commands) this.kept.push(data.fill(data[0]! + 1));
    return commands.map(({ data }) => data);
  }

  query([at]: Uint8Array) {
    return this.kept[at!]!;
  }

  get firstBytes() {
    return this.kept.map(([first]) => first);
  }
}

type Call = (bytes: Uint8Array) => Promise<Uint8Array | { result: Uint8Array }>;

/** Makes each call with the same array, and overwrites that array and the result. Returns the results' first bytes. */
async function callAll(world: Pick<RaftNodes, 'settle'>, calls: Call[]) {
  const buffer = new Uint8Array(BYTES);
  const results = [];
  for (const [at, call] of calls.entries()) {
    const pending = call(buffer.fill(10 * at));
    buffer.fill(255);
    const answer = await world.settle(pending);
    const result = 'result' in answer ? answer.result : answer;
    results.push(result[0]);
    result.fill(255);
  }
  return results;
}

test.for([false, true])('callers of a RaftNode may reuse their arrays (exactlyOnce: %s)', async (exactlyOnce) => {
  const world = new RaftNodes();
  const machines = IDS.map(() => new KeepingMachine());
  const nodes = [];
  for (const id of [1, 2]) nodes.push(await world.start(id, { exactlyOnce, stateMachine: machines[id - 1]! }));
  await world.start(3, { exactlyOnce });
  await world.virtual.advance(300);
  await world.node(3).stop();
  const leader = nodes[(await world.settle(nodes[0]!.whenLeader())) - 1]!;
  const methods = ['propose', 'submit', exactlyOnce ? 'call' : 'propose'] as const;
  const proposals = methods.map(
    (method): Call =>
      (bytes) =>
        leader[method](bytes),
  );
  expect(await callAll(world, proposals)).toEqual([1, 11, 21]);
  expect(await callAll(world, [(bytes) => leader.query(bytes)])).toEqual([1]);
  const late = await world.start(3, { exactlyOnce, stateMachine: machines[2]! });
  await world.settle(late.read());
  for (const machine of machines) expect(machine.firstBytes).toEqual([1, 11, 21]);
});

test('callers of a MultiRaft may reuse their arrays', async () => {
  const world = new StaticCluster<MultiRaft>();
  const machine = new KeepingMachine();
  const node = await world.run(1, ({ runtime, storage, transport }) => {
    const options = { id: 1, members: membersOf(1), storage, transports: [transport], runtime };
    return new MultiRaft({ ...options, stateMachine: () => machine, groupOfVshard: () => 1 });
  });
  await world.settle(node.addGroup(1, [1]));
  const calls: Call[] = [(bytes) => node.propose(1, bytes), (bytes) => node.proposeToVshard(0, bytes)];
  expect(await callAll(world, calls)).toEqual([1, 11]);
  expect(machine.firstBytes).toEqual([1, 11]);
});

test.for([false, true])('callers of a ClusterNode may reuse their arrays (sessions: %s)', async (hasSessions) => {
  const [machine, ofMetadata] = [new KeepingMachine(), new KeepingMachine()];
  const world = new ClusterWorld({
    config: { numGroups: 1 },
    wrap: () => (hasSessions ? new SessionStateMachine(machine) : machine),
    nodeOptions: () => ({ metadataStateMachine: () => ofMetadata }),
  });
  await world.startCluster('a');
  const { node } = world.node('a');
  await world.awaitLeader(1);
  const submit: Call = (bytes) =>
    new Promise((resolve, failed) =>
      node.submit(
        1,
        bytes,
        { applied: (...given: Parameters<ProposalSink['applied']>) => resolve(given[4]), failed },
        0,
      ),
    );
  const calls: Call[] = hasSessions
    ? [0, 1, 2].map(() => (bytes) => node.call('key', bytes))
    : [(bytes) => node.proposeToGroup(1, bytes), (bytes) => node.proposeToVshard(0, bytes), submit];
  expect(await callAll(world, calls)).toEqual([1, 11, 21]);
  if (hasSessions) expect(await callAll(world, [(bytes) => node.query('key', bytes)])).toEqual([1]);
  expect(await callAll(world, [(bytes) => node.metadata.propose(bytes)])).toEqual([1]);
  expect([machine.firstBytes, ofMetadata.firstBytes]).toEqual([[1, 11, 21], [1]]);
});
