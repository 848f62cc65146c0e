import { utf8Encode } from '@flotilla/bytes/internal';
import { afterEach, expect, test, vi } from 'vitest';
import { membersOf, RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const COMMAND = utf8Encode('command');
const snapshotting = { policy: { entriesMax: 10, bytesMax: 1 << 30, keepEntries: 1, keepBytes: 1 << 30 } };
const machineWith = (methods: object): RecordingMachine => Object.assign(new RecordingMachine(), methods);
const bug = (): never => {
  throw new Error('a bug');
};
const snapshotOf = (read: () => unknown) => () => ({ read, release: () => undefined });

afterEach(() => void vi.restoreAllMocks());

test.each<[string, object, string]>([
  ['apply throws', { apply: bug }, 'a bug'],
  ['apply returns text', { apply: (commands: []) => commands.map(() => 'done') }, 'one with "done"'],
  ['apply returns no results', { apply: (commands: []) => commands.map(() => undefined) }, 'one with undefined'],
  ['apply returns nothing', { apply: () => undefined }, 'returned undefined'],
  ['apply resolves to too few results', { apply: async () => [] }, 'returned 0 results'],
  ['snapshot throws', { snapshot: bug }, 'a bug'],
  ['snapshot returns bytes', { snapshot: () => COMMAND }, 'the methods read and release'],
  ['reading a snapshot throws', { snapshot: snapshotOf(bug) }, 'a bug'],
  ['a snapshot yields text', { snapshot: snapshotOf(() => ['state']) }, 'yielded "state"'],
])('when %s, each member reports the cause, and each later call rejects with it', async (_, methods, cause) => {
  const group = new RaftNodes();
  const nodes = await group.startAll([1, 2, 3, 4, 5], () => ({ stateMachine: machineWith(methods), snapshotting }));
  await group.settle(Promise.allSettled(Array.from({ length: 6 }, () => nodes[0]!.propose(COMMAND))));
  await group.virtual.advance(100);
  const error = { code: 'GroupStopped', message: expect.stringContaining(cause), cause: expect.any(Error) };
  for (const node of nodes) {
    expect(group.failures.get(node.id)).toMatchObject(error);
    for (const call of [() => node.propose(COMMAND), () => node.read(), () => node.whenLeader()]) {
      await expect(call()).rejects.toMatchObject(error);
    }
  }
});

test('without onFailed the error is logged to the console, and a fixed state machine replays all commands', async () => {
  const report = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  const group = new RaftNodes();
  const options = { members: membersOf(1), snapshotting, onFailed: undefined as never };
  const first = await group.start(1, options);
  for (let count = 0; count < 12; count++) await group.settle(first.propose(COMMAND));
  await group.virtual.advance(1_000);
  await group.stopAll();
  await group.start(1, { ...options, stateMachine: machineWith({ restore: bug }) });
  await group.stopAll();
  expect(report.mock.calls).toEqual([
    ['flotilla: member 1 failed:', expect.objectContaining({ message: expect.stringContaining('a bug') })],
  ]);
  const stateMachine = new RecordingMachine();
  await group.settle((await group.start(1, { ...options, stateMachine })).read());
  expect(stateMachine.texts).toHaveLength(12);
});

test('an exception in refusal() rejects the command identically on leader and followers', async () => {
  const group = new RaftNodes();
  for (const node of await group.startAll([1, 2, 3], () => ({ stateMachine: machineWith({ refusal: bug }) }))) {
    await expect(group.settle(node.propose(COMMAND))).rejects.toMatchObject({
      code: 'InvalidArgument',
      outcome: 'definite',
      message: expect.stringContaining('the state machine refused the command: a bug'),
    });
  }
});
