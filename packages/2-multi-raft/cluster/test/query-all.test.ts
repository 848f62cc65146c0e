import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { type AnsweredEntry, type QueryEntry, type QueryRange, SessionStateMachine } from '../src/index.js';
import { serveAllGroups } from '../src/internal.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

type Answer = (range: QueryRange, machine: { texts: string[] }) => Iterable<unknown> | AsyncIterable<unknown>;

const QUESTION = utf8Encode('all');
const PATIENT = { timeoutMs: 30_000 };
const MIB = 1_048_576;
const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `key${at}`).sort();
const entryOf = (name: string, bytes = 1): AnsweredEntry => ({ key: utf8Encode(name), value: new Uint8Array(bytes) });
const isAfter = (name: string, { after }: QueryRange): boolean => after === undefined || name > utf8Decode(after);
const within = (names: readonly string[], range: QueryRange): string[] =>
  names.filter((name) => isAfter(name, range) && range.vshards.has(vshardOfKey(name)));
const allOf = ({ node }: ClusterWorldNode) => serveAllGroups(node, (call) => call());

async function keysOf(entries: AsyncIterable<QueryEntry>): Promise<string[]> {
  const keys = [];
  for await (const { key } of entries) keys.push(utf8Decode(key));
  return keys;
}

async function scene(answer: Answer | undefined, numGroups = 2, names = ['a']) {
  const counts = { pages: 0, open: 0 };
  const world = new ClusterWorld({
    config: { numGroups },
    wrap(machine) {
      async function* queryAll(_question: Uint8Array, range: QueryRange) {
        counts.pages++;
        counts.open++;
        try {
          yield* answer!(range, machine) as AsyncIterable<AnsweredEntry>;
        } finally {
          counts.open--;
        }
      }
      return new SessionStateMachine(Object.assign(machine, answer && { queryAll }));
    },
  });
  const nodes = await world.startCluster(...names);
  await world.until(() => world.settled(names.length));
  return { world, counts, all: nodes.map(allOf)[0]! };
}

test('each key comes once through a crashed leader, splits and a move in the middle of the loop', async () => {
  const names = namesOf(400);
  // A `RecordingMachine` forks by the text of its commands, so only the owner of a vShard has its keys.
  const { world } = await scene(
    (range, { texts }) =>
      within(names, range)
        .filter((name) => texts.includes(`${vshardOfKey(name)}`))
        .map((name) => entryOf(name, MIB / 16)),
    1,
    ['a', 'b', 'c'],
  );
  const outside = world.node('d');
  const node = await outside.start({ seeds: [world.node('a').address] });
  const all = allOf(outside);
  await world.settle(Promise.all(names.map((name) => node.call(name, utf8Encode(`${vshardOfKey(name)}`), PATIENT))));
  const loop = all.query(QUESTION, PATIENT)[Symbol.asyncIterator]();
  const seen: string[] = [];
  const read = async (count: number): Promise<void> => {
    for (let left = count, next; left > 0 && (next = await loop.next()).done !== true; left--)
      seen.push(utf8Decode(next.value.key));
  };

  await world.settle(read(32));
  const leader = await world.awaitLeader(1);
  const reading = read(32);
  await world.virtual.advance(0);
  leader.crash('none');
  await world.settle(reading);
  await leader.start();
  await world.allReady(leader);
  // The member has started, and does not know the request yet.
  const { groups } = (await world.awaitLeader(1)).node.internals().requireMember().data;
  await world.settle(groups.transferLeadership(1, leader.node.nodeId));
  const waiting = read(32);
  await world.virtual.advance(500);
  allOf(leader);
  await world.settle(waiting);

  // The loop rests while the group splits twice and the child splits too, and then runs during a further split.
  for (const group of [1, 1, 2]) await world.settle(node.split(group));
  await world.settle(read(32));
  const whileBusy = async (change: Promise<unknown>): Promise<void> => {
    const state = { isDone: false };
    const done = change.finally(() => (state.isDone = true));
    while (!state.isDone) expect((await keysOf(all.query(QUESTION, PATIENT))).sort()).toEqual(names);
    await done;
  };
  await world.settle(Promise.all([read(64), whileBusy(node.split(3))]));
  await world.settle(Promise.all([read(64), node.members.replace(leader.node.nodeId, node.nodeId)]));
  await world.settle(read(Infinity));
  expect(world.dataGroups()).toHaveLength(5);
  expect(seen.sort()).toEqual(names);
});

test('a slow consumer has four pages read for it, holds up no command, and a break or an abort ends the work', async () => {
  const names = namesOf(2_000);
  const { world, counts, all } = await scene(function* (range) {
    for (const name of within(names, range)) yield entryOf(name, MIB / 4);
  }, 6);
  const entries = all.query(QUESTION);
  await world.virtual.advance(1_000);
  expect(counts.pages).toBe(0);
  const loop = entries[Symbol.asyncIterator]();
  await world.settle(loop.next());
  await world.virtual.advance(60_000);
  expect(counts).toEqual({ pages: 4, open: 0 });
  await world.settle(world.node('a').node.call('key', QUESTION));
  for (let count = 0; count < 4; count++) expect(await world.settle(loop.next())).toMatchObject({ done: false });
  await world.settle(loop.return!());
  await world.virtual.advance(60_000);
  expect(counts.pages).toBeLessThanOrEqual(5);

  const controller = new AbortController();
  const aborted = all.query(QUESTION, { signal: controller.signal })[Symbol.asyncIterator]();
  await world.settle(aborted.next());
  controller.abort();
  expect(await world.outcome(aborted.next())).toMatchObject({ code: 'Aborted' });
});

test('a slow search pauses at entries without a value, and an entry may name its vShard', async () => {
  const names = namesOf(300);
  const { world, counts, all } = await scene(async function* (range) {
    for (const name of names.filter((each) => isAfter(each, range))) {
      await delay(runtime, 10);
      yield { ...entryOf(name), ...(name !== 'key99' && { value: undefined }), vshard: [...range.vshards][0] };
    }
  });
  const runtime = world.virtual.createRuntime();
  expect(await world.settle(keysOf(all.query(QUESTION, { timeoutMs: 200 })))).toEqual(['key99', 'key99']);
  expect(counts.pages).toBeGreaterThan(100);
});

test('a group without its majority fails the loop', async () => {
  const { world, all } = await scene(() => [], 2, ['a', 'b', 'c']);
  for (const name of ['b', 'c']) world.node(name).crash();
  expect(await world.outcome(keysOf(all.query(QUESTION)))).toMatchObject({ code: 'Timeout', outcome: 'definite' });
});

const MANY = namesOf(3_000);
const entriesOf = (names: string[]): AnsweredEntry[] => names.map((name) => entryOf(name));
const lastAgain = ({ after }: QueryRange): string[] => (after === undefined ? [] : [utf8Decode(after)]);

test.each<[string, Answer | undefined, string]>([
  ['ignores the cursor', (range) => entriesOf(within(MANY, { ...range, after: undefined })), 'InvalidArgument'],
  ['includes the cursor', (range) => entriesOf([...lastAgain(range), ...within(MANY, range)]), 'InvalidArgument'],
  ['ignores the vShards', (range) => entriesOf(MANY.filter((name) => isAfter(name, range))), 'InvalidArgument'],
  ['has another order', (range) => entriesOf(within(MANY, range).reverse()), 'InvalidArgument'],
  ['yields text', (range) => within(MANY, range), 'InvalidArgument'],
  ['yields a value that is text', () => [{ key: QUESTION, value: 'text' }], 'InvalidArgument'],
  ['yields a large value', () => [entryOf('key', 4 * MIB + 1)], 'LimitExceeded'],
  ['yields a large key', () => [entryOf('k'.repeat(65_537))], 'LimitExceeded'],
  ['throws', () => JSON.parse('{'), 'InvalidArgument'],
  ['has no queryAll', undefined, 'InvalidArgument'],
])('a machine that %s fails the loop, and its group goes on', async (_, answer, code) => {
  const { world, counts, all } = await scene(answer);
  expect(await world.outcome(keysOf(all.query(QUESTION)))).toMatchObject({ code });
  await world.settle(world.node('a').node.call('key', QUESTION));
  expect(counts.open).toBe(0);
});

test('bad arguments are refused at once, and a stop ends a loop', async () => {
  const { world, all } = await scene((range) => entriesOf(within(MANY, range)));
  const withCode = (code: string) => expect.objectContaining({ code });
  expect(() => all.query('text' as never)).toThrow(withCode('InvalidArgument'));
  expect(() => all.query(QUESTION, { timeoutMs: -1 })).toThrow(withCode('InvalidArgument'));
  expect(() => all.query(new Uint8Array(MIB + 1))).toThrow(withCode('LimitExceeded'));
  const loop = all.query(QUESTION)[Symbol.asyncIterator]();
  await world.settle(loop.next());
  await world.node('a').stop();
  expect(await world.outcome(keysOf({ [Symbol.asyncIterator]: () => loop }))).toMatchObject({ code: 'Shutdown' });
});

test('a member of release 0.11 gives a refusal, until it is upgraded', async () => {
  const world = new ClusterWorld({
    wrap: (machine) => new SessionStateMachine(Object.assign(machine, { queryAll: () => [] })),
  });
  const [newer, older] = [world.node('a'), world.node('b')];
  const seeds = [newer.address, older.address];
  await newer.start({ seeds });
  await older.start({ seeds, maxClusterLevel: 11 });
  await world.allReady(newer, older);
  const entries = allOf(newer).query(QUESTION, PATIENT);
  expect(await world.outcome(keysOf(entries))).toMatchObject({ code: 'IncompatibleVersion' });
  await older.stop();
  await older.start({ seeds, maxClusterLevel: 12 });
  allOf(older);
  expect(await world.settle(keysOf(entries))).toEqual([]);
});

test('an engine that is slow to find its first entry still fills its pages', async () => {
  const names = namesOf(3_000);
  const { world, counts, all } = await scene(
    async function* (range) {
      await delay(runtime, 6_000);
      yield* within(names, range).map((name) => entryOf(name));
    },
    2,
    ['a', 'b', 'c'],
  );
  const runtime = world.virtual.createRuntime();
  for (const each of [all, allOf(world.node('b'))]) {
    counts.pages = 0;
    expect([(await world.settle(keysOf(each.query(QUESTION, PATIENT)))).length, counts.pages]).toEqual([3_000, 4]);
  }
});
