import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { groupOfVshard, vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { openStorage } from '@flotilla/storage';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { type Command, type RunningQuery, SessionStateMachine } from '../src/index.js';
import { ClusterWorld } from './world/cluster-world.js';
import { membersOf, RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

afterEach(() => void vi.restoreAllMocks());

/** Answers how often a text was applied. */
function withQuery(machine: RecordingMachine): RecordingMachine {
  const query = (text: Uint8Array) => utf8Encode(`${machine.texts.filter((each) => each === utf8Decode(text)).length}`);
  return Object.assign(machine, { query });
}

describe('calls by key on a ClusterNode', () => {
  const KEYS = Array.from({ length: 16 }, (_, at) => `key${at}`);
  /** A `RecordingMachine` forks by the text of its commands. */
  const commandOf = (key: string): Uint8Array => utf8Encode(`${vshardOfKey(utf8Encode(key))}`);

  test('each call is applied once through crashes, lost answers, a split and a move, from any node', async () => {
    let entries = 0;
    class Counting extends SessionStateMachine {
      override apply(commands: readonly Command[]) {
        entries += commands.filter(({ data }) => data[0] === 1 || data[0] === 4).length;
        return super.apply(commands);
      }
    }
    const world = new ClusterWorld({ config: { numGroups: 1 }, wrap: (machine) => new Counting(withQuery(machine)) });
    await world.startCluster('a', 'b', 'c');
    await world.until(() => world.settled(3));
    const outside = world.node('d');
    const { node } = await outside.start({ seeds: [world.node('a').address] }).then(() => outside);
    let rounds = 0;
    const round = (): Promise<unknown> => {
      rounds++;
      return Promise.all(KEYS.map((key) => node.call(key, commandOf(key), { timeoutMs: 30_000 })));
    };
    await world.settle(round());
    await world.virtual.advance(100);
    expect(node.groupStatuses().map(({ group }) => group)).not.toContain(1);

    // The leader crashes when the others have the commands, and before it has answered.
    const leader = await world.awaitLeader(1);
    const follower = world.all.find((each) => each !== leader)!.node;
    const { lastIndex } = follower.groupStatus(1);
    const answered = round();
    await world.until(() => follower.groupStatus(1).lastIndex >= lastIndex + KEYS.length);
    leader.crash('none');
    await world.settle(answered);
    await world.virtual.advance(100);
    expect(entries).toBeGreaterThan(3 * 2 * KEYS.length);
    await leader.start();
    await world.allReady(leader);
    await world.until(() => node.mayUse(3));

    for (const change of [() => node.split(1), () => node.members.replace(leader.node.nodeId, node.nodeId)]) {
      let isDone = false;
      const calling = (async () => {
        // oxlint-disable-next-line no-unmodified-loop-condition
        while (!isDone) await round();
      })();
      await world.settle<unknown>(change());
      isDone = true;
      await world.settle(calling);
    }
    expect(world.dataGroups()).toHaveLength(2);
    const counts = await world.settle(Promise.all(KEYS.map((key) => node.query(key, commandOf(key)))));
    expect(counts.map((count) => Number(utf8Decode(count)))).toEqual(KEYS.map(() => rounds));
  });

  test('mistakes are refused at once, and a stop ends a call', async () => {
    const world = new ClusterWorld({ config: { numGroups: 1 } });
    const [plain] = await world.startCluster('a');
    const command = commandOf('key');
    const outcome = (call: Promise<unknown>) => world.outcome(call);
    expect(await outcome(plain!.node.call('key', command))).toMatchObject({ code: 'InvalidConfig' });
    expect(await outcome(plain!.node.call(7 as never, command))).toMatchObject({ code: 'InvalidArgument' });
    expect(await outcome(plain!.node.query('key', 'text' as never))).toMatchObject({ code: 'InvalidArgument' });
    const alone = await world.node('b').start({ seeds: ['mem://nowhere:1'] });
    const timedOut = await outcome(alone.call('key', command, { timeoutMs: 500 }));
    expect(timedOut).toMatchObject({ code: 'Timeout', outcome: 'definite' });
    const calling = alone.call('key', command).catch((error: unknown) => error);
    await world.node('b').stop();
    expect(await world.settle(calling)).toMatchObject({ code: 'Shutdown', outcome: 'definite' });
  });

  test('without onEvent, a group that stops is reported on the console', async () => {
    const report = vi.spyOn(console, 'error').mockImplementation(() => undefined);
    const world = new ClusterWorld({
      config: { numGroups: 1 },
      wrap: (machine) => new SessionStateMachine(Object.assign(machine, { poison: 'bad' })),
      nodeOptions: () => ({ onEvent: undefined as never }),
    });
    const [only] = await world.startCluster('a');
    const failure = await world.outcome(only!.node.call('key', utf8Encode('bad'), { timeoutMs: 2_000 }));
    expect(failure).toMatchObject({ outcome: 'unknown', message: expect.stringContaining('poisoned by bad') });
    expect(report.mock.calls).toEqual([['flotilla: group 1 stopped on node 1: poisoned by bad']]);
  });
});

describe('calls on a RaftNode', () => {
  const COMMAND = utf8Encode('x');
  const snapshotting = { policy: { entriesMax: 10, bytesMax: 1 << 30, keepEntries: 1, keepBytes: 1 << 30 } };

  async function trio() {
    const group = new RaftNodes();
    const machines = [1, 2, 3].map(() => withQuery(new RecordingMachine()));
    const options = (id: number) => ({ exactlyOnce: true, snapshotting, stateMachine: machines[id - 1]! });
    const nodes = await group.startAll([1, 2, 3], options);
    const leader = await group.awaitLeader(1);
    return { group, leader, node: nodes.find((each) => each !== leader.node)! };
  }

  test('a call whose answer is lost gets its first result, and propose shows no envelope', async () => {
    const { group, leader, node } = await trio();
    expect(utf8Decode((await group.settle(node.propose(COMMAND))).result)).toBe('x#0');
    const calls = Promise.all(Array.from({ length: 20 }, () => node.call(COMMAND)));
    await group.until(() => node.status().lastIndex > 20);
    leader.crash('none');
    const results = (await group.settle(calls)).map((result) => utf8Decode(result));
    expect(results).toEqual(Array.from({ length: 20 }, (_, at) => `x#${at + 1}`));
    expect(node.status().lastIndex).toBeGreaterThan(40);
    const stateMachine = withQuery(new RecordingMachine());
    group.folders.set(leader.name, leader.files);
    const again = await group.start(Number(leader.name), { exactlyOnce: true, stateMachine });
    expect(utf8Decode(await group.settle(again.query(COMMAND)))).toBe('21');
  });

  test('a call after its session has expired opens another', async () => {
    const group = new RaftNodes();
    const node = await group.start(1, { members: membersOf(1), exactlyOnce: true, tickMs: 1_000 });
    await group.settle(node.whenLeader());
    const { lastIndex } = await group.settle(node.call(COMMAND)).then(() => node.status());
    await group.until(() => node.status().appliedIndex > lastIndex, 400_000);
    expect(utf8Decode(await group.settle(node.call(COMMAND)))).toBe('x#1');
  });

  test('a first call is one entry', async () => {
    const { group, leader, node } = await trio();
    await group.virtual.advance(2_000);
    const { lastIndex } = leader.node.status();
    await group.settle(node.call(COMMAND));
    expect(leader.node.status().lastIndex).toBe(lastIndex + 1);
  });

  test('the outcome of a call that gives up says whether it may be applied', async () => {
    const { group, leader, node } = await trio();
    const signal = AbortSignal.abort();
    expect(await group.outcome(node.call(COMMAND, { signal }))).toMatchObject({ code: 'Aborted', outcome: 'definite' });
    await group.settle(leader.node.call(COMMAND));
    for (const other of group.all) if (other !== leader) other.crash();
    const call = () => group.outcome(leader.node.call(COMMAND, { timeoutMs: 5_000 }));
    expect(await call()).toMatchObject({ code: 'Timeout', outcome: 'unknown' });
    expect(await call()).toMatchObject({ code: 'Timeout', outcome: 'definite' });
  });

  test('exactlyOnce is fixed when the group is founded, also in a folder of release 0.1.0', async () => {
    const { group, leader } = await trio();
    const refusal = { code: 'InvalidConfig', details: { key: 'exactlyOnce' } };
    await leader.stop();
    await expect(group.start(Number(leader.name))).rejects.toMatchObject(refusal);
    await expect(group.start(Number(leader.name), { folder: 'empty' })).rejects.toMatchObject(refusal);

    const members = membersOf(7);
    const plain = await group.start(7, { members });
    await group.settle(plain.propose(COMMAND));
    await expect(plain.call(COMMAND)).rejects.toMatchObject(refusal);
    await group.stopAll();
    await expect(group.start(7, { members, exactlyOnce: true })).rejects.toMatchObject(refusal);
    const files = group.folders.get('7')!;
    const storage = await group.settle(openStorage({ files, runtime: group.virtual.createRuntime() }));
    const keys = [...(await group.settle(storage.catalog.load())).keys()];
    await group.settle(storage.catalog.save(new Map(keys.map((key) => [key, undefined]))));
    await group.settle(storage.close());
    await expect(group.start(7, { members, exactlyOnce: true })).rejects.toMatchObject(refusal);
    const { result } = await group.settle((await group.start(7, { members })).propose(COMMAND));
    expect(utf8Decode(result)).toBe('x#1');
  });
});

test('every member gets an answer of 9 MiB, and none gets one above 128 MiB', async () => {
  const MIB = 1_048_576;
  const large = new Uint8Array(128 * MIB + 1);
  large.set([1, 2, 3], 9 * MIB - 3);
  const answerTo = (text: Uint8Array) => large.subarray(0, Number(utf8Decode(text)));
  const apply = (commands: readonly Command[]) => commands.map(({ data }) => answerTo(data));
  const wrap = (machine: RecordingMachine) =>
    new SessionStateMachine(Object.assign(machine, { apply, query: answerTo }));
  const world = new ClusterWorld({ config: { numGroups: 1 }, wrap });
  await world.startCluster('a', 'b');
  const outcomeOf = (answer: Promise<Uint8Array>) =>
    world.settle(
      answer.then(
        (bytes) => [bytes.length / MIB, bytes.at(-1)],
        ({ code, outcome }) => [code, outcome],
      ),
    );
  for (const { node } of ['a', 'b'].map((name) => world.node(name))) {
    const [fits, tooLarge] = [utf8Encode(`${9 * MIB}`), utf8Encode(`${large.length}`)];
    expect(await outcomeOf(node.query('key', fits))).toEqual([9, 3]);
    expect(await outcomeOf(node.call('key', fits))).toEqual([9, 3]);
    expect(await outcomeOf(node.query('key', tooLarge))).toEqual(['LimitExceeded', 'definite']);
    expect(await outcomeOf(node.call('key', tooLarge))).toEqual(['LimitExceeded', 'unknown']);
  }
});

test('each key has idempotency keys of its own, which follow it through a split', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 }, wrap: (machine) => new SessionStateMachine(machine) });
  await world.startCluster('a', 'b');
  // The first two have the same CRC-32C.
  const keys = [
    '56c02a9cb09d',
    'c8bb848a97bb',
    '{shop}1',
    '{shop}2',
    ...Array.from({ length: 8 }, (_, at) => `key${at}`),
  ];
  const callAll = (name: string, options: object = { idempotencyKey: 'once' }) => {
    const call = (key: string) =>
      world.node(name).node.call(key, utf8Encode(`${vshardOfKey(utf8Encode(key))}`), options);
    return world.settle(Promise.all(keys.map(call)));
  };
  const first = await callAll('a');
  await world.settle(world.node('a').node.split(1));
  expect(await callAll('b')).toEqual(first);
  const applied = [1, 2].flatMap((group) => {
    const { inner } = world.node('a').node.stateMachine(group) as SessionStateMachine;
    return (inner as RecordingMachine).texts;
  });
  expect(applied).toHaveLength(keys.length);
  for (const idempotencyKey of ['', 'é', 7, 'k'.repeat(256)])
    await expect(callAll('a', { idempotencyKey })).rejects.toMatchObject({ details: { argument: 'idempotencyKey' } });
  const long = world.node('a').node.call('k'.repeat(4_097), utf8Encode('1'), { idempotencyKey: 'once' });
  await expect(long).rejects.toMatchObject({ code: 'LimitExceeded' });
});

test('an idempotency key is refused below cluster level 12', async () => {
  const config = { numGroups: 1, maxClusterLevel: 11 };
  const world = new ClusterWorld({ config, wrap: (machine) => new SessionStateMachine(machine) });
  await world.startCluster('a');
  const call = world.node('a').node.call('key', utf8Encode('1'), { idempotencyKey: 'once' });
  await expect(world.settle(call)).rejects.toMatchObject({ code: 'IncompatibleVersion', outcome: 'definite' });
});

test('a leader ends an idempotency key after ten minutes', async () => {
  const config = { numGroups: 1, tickMs: 1_000, heartbeatMs: 1_000, electionTimeoutMs: 5_000 };
  const world = new ClusterWorld({ config, wrap: (machine) => new SessionStateMachine(machine) });
  await world.startCluster('a');
  const call = () => world.settle(world.node('a').node.call('key', utf8Encode('1'), { idempotencyKey: 'once' }));
  const first = await call();
  await world.virtual.advance(600_000);
  expect(await call()).toEqual(first);
  await world.virtual.advance(100_000);
  expect(await call()).not.toEqual(first);
});

test('through any member, a long query runs once, and ends when its caller gives up', async () => {
  const signals: AbortSignal[] = [];
  const query = async (question: Uint8Array, { signal }: RunningQuery) => {
    signals.push(signal);
    await delay(runtime, 7_000, signal);
    return question;
  };
  const wrap = (machine: RecordingMachine) => new SessionStateMachine(Object.assign(machine, { query }));
  const world = new ClusterWorld({ config: { numGroups: 1 }, wrap });
  const runtime = world.virtual.createRuntime();
  for (const { node } of await world.startCluster('a', 'b')) {
    const ask = (timeoutMs: number) => node.query('key', utf8Encode('long'), { timeoutMs });
    expect(utf8Decode(await world.settle(ask(20_000)))).toBe('long');
    expect(await world.outcome(ask(1_000))).toMatchObject({ code: 'Timeout' });
    await world.virtual.advance(100);
    expect(signals.splice(0).map(({ aborted }) => aborted)).toEqual([false, true]);
  }
});

test('a query goes to another member when the one that was asked falls silent', async () => {
  // The connection breaks only after 20 s.
  const config = { numGroups: 1, electionTimeoutMs: 2_000 };
  const world = new ClusterWorld({ config, wrap: (machine) => new SessionStateMachine(withQuery(machine)) });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3));
  const leads = ({ node }: (typeof nodes)[number]) =>
    node.groupStatuses().some(({ group, role }) => group === 1 && role === 'leader');
  nodes.find(leads)!.runtime.pause();
  const answer = nodes.find((each) => !leads(each))!.node.query('key', utf8Encode('none'), { timeoutMs: 15_000 });
  expect(utf8Decode(await world.settle(answer))).toBe('0');
});

test('calls through a leader whose engine hangs reach the next leader, and hold up no other group', async () => {
  const hanging = new Set<RecordingMachine | undefined>();
  function wrap(machine: RecordingMachine) {
    const applyNow = machine.apply.bind(machine);
    const apply = (commands: readonly Command[]) =>
      hanging.has(machine) ? new Promise(() => undefined) : applyNow(commands);
    return new SessionStateMachine(Object.assign(withQuery(machine), { apply }));
  }
  const world = new ClusterWorld({ config: { numGroups: 2 }, wrap });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3));
  const { node, machines } = nodes.find(({ node }) =>
    node.groupStatuses().some(({ group, role }) => group === 1 && role === 'leader'),
  )!;
  const keyIn = (group: number) =>
    ['a', 'b', 'c', 'd', 'e', 'f'].find((key) => groupOfVshard(node.routing(), vshardOfKey(key)) === group)!;
  const [text, patient] = [utf8Encode('text'), { timeoutMs: 40_000 }];
  hanging.add(machines.get(1));
  const call = node.call(keyIn(1), text, patient);
  await world.virtual.advance(500);
  const queries = Array.from({ length: 1_100 }, () => node.query(keyIn(1), text, patient));
  await world.settle(node.call(keyIn(2), text, { timeoutMs: 50 }));
  await world.settle(call);
  expect(new Set((await world.settle(Promise.all(queries))).map((answer) => utf8Decode(answer)))).toEqual(
    new Set(['1']),
  );
});
