// Writes of keys with an idempotency key, alone and in a submission.
import { afterAll, expect, test, vi } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { SubjectMeter } from '../../../3-store/kv/src/access/subject-meter.js';
import { defineMachine, op, submission } from '../src/index.js';
import { LocalCluster, VirtualWorld } from '../src/testing.js';
import { createTokenKey, signToken } from '../src/tokens.js';

const hall = defineMachine({
  initial: () => ({ isOpen: false }),
  commands: {
    open: (state) => void (state.isOpen = true),
    enter(state) {
      if (!state.isOpen) throw new Error('closed');
    },
  },
});
const runtime = steppedRuntime();
const cluster = await LocalCluster.start({ nodes: 1, runtime, config: { numGroups: 2 }, machines: { hall } });
afterAll(() => cluster.stop().finally(() => runtime[Symbol.asyncDispose]()));
const { client } = cluster;
const codeOf = (call: Promise<unknown>) => call.then(String, ({ code }) => code);

test.for([
  { place: 'all groups', db: client },
  { place: 'a named keyspace', db: client.keyspace('named') },
])('each kind of write is applied once in $place, and its repeat gets the first result', async ({ place, db }) => {
  const writes: ((options: { idempotencyKey: string }) => Promise<unknown>)[] = [
    (once) => db.put('k', '1', { ...once, prevKv: true }),
    (once) => db.put('k', '2', { ...once, ifExists: true }),
    (once) => db.add('k', 3, once),
    (once) => db.max('k', 9, once),
    (once) => db.expire('k', 600_000, once),
    (once) => db.txn({ success: [op.add('k', 1)] }, once),
    (once) => db.update('k', (pair) => `${pair?.text()}0`, once),
    (once) => db.json<number>().update('k', (value = 0) => value + 1, once),
    (once) => db.delete('k', once),
  ];
  for (const [at, write] of writes.entries()) {
    await db.put('k', '7');
    const once = { idempotencyKey: `${place} ${at}` };
    const [first, concurrent] = await Promise.all([write(once), write(once)]);
    const { revision } = await db.put('k', '100');
    expect([concurrent, await write(once)]).toEqual([first, first]);
    expect((await db.get('k'))?.modRevision).toBe(revision);
  }
});

test('a key is refused for another write, for a range and under a lock', async () => {
  const once = { idempotencyKey: 'used' };
  await client.put('a', '1', once);
  await using lock = await client.lock('door');
  const calls = [
    client.put('a', '2', once),
    client.put('b', '1', once),
    client.update('a', () => '1', once),
    client.delete({ prefix: 'a' }, { idempotencyKey: 'range' }),
    client.put('a', '2', { idempotencyKey: 'locked', lock }),
    client.put('a', '2', { idempotencyKey: '' }),
  ];
  expect(await Promise.all(calls.map(codeOf))).toEqual(calls.map(() => 'InvalidArgument'));
  expect((await client.get('a'))?.text()).toBe('1');
});

test('an update uses up its key only when it writes, whatever its change says in a repeat', async () => {
  const once = { idempotencyKey: 'withdraw' };
  const account = client.json<number>();
  const withdraw = (balance = 0) => {
    if (balance < 5) throw new RangeError('too little');
    return balance - 5;
  };
  await expect(account.update('balance', withdraw, once)).rejects.toThrow(RangeError);
  expect(await account.update('balance', () => undefined, once)).toBeUndefined();
  await account.put('balance', 5);
  let conflicts = 3;
  const disturbed = async (balance?: number) => {
    if (conflicts-- > 0) await client.add('balance', 1);
    return withdraw(balance);
  };
  expect(await account.update('balance', disturbed, once)).toBe(3);
  expect([
    await account.update('balance', withdraw, once),
    await account.update('balance', () => undefined, once),
  ]).toEqual([3, 3]);
  expect(await account.get('balance')).toBe(3);
});

test('a visitor has only its grants, and keys of its own', async () => {
  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  await client.keyspace('chat').put('rules', '');
  const visit = async (subject: string) => {
    const grants = [{ keyspace: 'chat', prefix: `${subject}/`, allow: ['read', 'write'] } as const];
    return cluster.connect({ token: await signToken(privateKey, { runtime, subject, grants }) });
  };
  await using ada = await visit('ada');
  await using bob = await visit('bob');
  const once = { idempotencyKey: 'same' };
  const results = [
    await codeOf(ada.keyspace('chat').add('bob/n', 1, once)),
    await codeOf(ada.add('ada/n', 1, once)),
    await codeOf(ada.keyspace('chat').add('ada/n', 1, once)),
    await codeOf(ada.keyspace('chat').add('ada/n', 1, once)),
    await codeOf(bob.keyspace('chat').add('bob/n', 2, once)),
  ];
  expect(results).toEqual(['PermissionDenied', 'PermissionDenied', '1', '1', '2']);
});

test("a token's limit refuses a write with a key at once, and definitely", async () => {
  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  const grants = [{ prefix: 'limited/', allow: ['write'] } as const];
  const token = await signToken(privateKey, { runtime, subject: 'eve', grants, limits: { writeBytesPerHour: 1_500 } });
  await using eve = await cluster.connect({ token });
  const write = (idempotencyKey: string) => eve.put('limited/k', 'x'.repeat(1_000), { idempotencyKey });
  await write('first');
  await expect(write('second')).rejects.toMatchObject({ code: 'Overloaded', outcome: 'definite' });
});

test("repeats of a command use up nothing of a token's room for keys", async () => {
  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  const grants = [{ machine: 'hall', key: 'repeated', commands: ['open'] }];
  const token = await signToken(privateKey, { runtime, subject: 'joe', grants });
  await using joe = await cluster.connect({ token });
  const open = (idempotencyKey: string) => joe.machine<typeof hall>('hall').of('repeated', { idempotencyKey }).open();
  using charges = vi.spyOn(SubjectMeter.prototype, 'keepRecord');
  for (const key of ['a', 'a', 'b']) await open(key);
  expect(charges).toHaveBeenCalledTimes(2);
});

test('a write with a key creates a keyspace that another client has dropped', async () => {
  await using other = await cluster.connect();
  await other.keyspace('dropped').put('k', '');
  await client.keyspaces.drop('dropped');
  expect(await other.keyspace('dropped').add('n', 1, { idempotencyKey: 'after the drop' })).toBe(1);
});

test('what a command has thrown is a known outcome, so the next submit runs it anew', async () => {
  const halls = cluster.machine('hall');
  const enter = submission((_, options) => halls.of('a', options).enter());
  expect([await enter.submit(), enter.error?.message, enter.mayBeApplied]).toEqual([false, 'closed', false]);
  await halls.of('a').open();
  expect(await enter.submit()).toBe(true);
});

test.for([1, 2, 3])('submissions count once each, while servers crash: %i', async (seed) => {
  const world = new VirtualWorld({ seed });
  const three = await world.settle(LocalCluster.start({ runtime: world.createRuntime(), config: { numGroups: 2 } }));
  three.network.setLatency(5);
  const db = three.client;
  const add = submission((_, options) => db.add('added', 1, { ...options, timeoutMs: 300 }));
  const update = submission((_, options) =>
    db.json<number>().update('updated', (count = 0) => count + 1, { ...options, timeoutMs: 300 }),
  );
  let unknown = 0;
  for (let round = 0; round < 6; round++) {
    const leader = await world.settle(three.leader(round % 2 === 0 ? 'added' : 'updated'));
    const submitting = [add, update].map(async (each) => {
      for (let done = 0; done < 5; done++) while (!(await each.submit())) unknown += Number(each.mayBeApplied);
    });
    await world.advance(20 * round + 7 * seed);
    await world.settle(three.crash(leader));
    await world.settle(Promise.all(submitting));
    await world.settle(three.restart(leader));
  }
  expect(await world.settle(Promise.all(['added', 'updated'].map((key) => db.json().get(key))))).toEqual([30, 30]);
  expect(unknown).toBeGreaterThan(0);
  await world.settle(three.stop());
});
