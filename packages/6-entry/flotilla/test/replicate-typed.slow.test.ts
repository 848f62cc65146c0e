import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort, temporaryFolder, until } from '@flotilla/fleet';
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { connect, defineMachine, NO_KEY, replicate } from '../src/index.js';
import { createTokenKey, signToken } from '../src/tokens.js';

const machine = defineMachine({
  initial: () => ({ total: 0 }),
  commands: { add: (state, amount: number) => (state.total += amount) },
  queries: { total: (state) => state.total },
});
const QUICK = { machine, numGroups: 1, tickMs: 10, heartbeatMs: 10, electionTimeoutMs: 100 };

async function newPlace(): Promise<{ folder: string; listen: string }> {
  const folder = await temporaryFolder();
  onTestFinished(async () => await folder[Symbol.asyncDispose]());
  return { folder: join(folder.path, 'data'), listen: `ws://127.0.0.1:${await freePort()}` };
}

test('without seeds, one member is a cluster that keeps its state and can grow', async () => {
  const place = await newPlace();
  {
    await using first = await replicate({ ...QUICK, ...place });
    expectTypeOf(first.of().add).toEqualTypeOf<(amount: number) => Promise<number>>();
    expect(await first.of('a').add(40)).toBe(40);
  }
  await using again = await replicate({ ...QUICK, ...place });
  await again.ready();
  await using second = await replicate({ ...QUICK, ...(await newPlace()), seeds: [place.listen] });
  expect(await second.of('a').add(2)).toBe(42);
});

test.for([
  { deleted: ['1'], outcome: 'Timeout' },
  { deleted: ['1', '2'], outcome: 1 },
  { deleted: ['1', '2'], outcome: 1, listsItself: true },
])('a first member without seeds starts again after the folders $deleted were deleted: $outcome', async (given) => {
  const { folder, listen } = await newPlace();
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'state'));
  vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => void (vi.unstubAllEnvs(), vi.restoreAllMocks()));
  const first = { ...QUICK, folder: join(folder, '1'), listen };
  {
    await using _first = await replicate(first);
    const own = (await newPlace()).listen;
    const seeds = given.listsItself ? [listen, own] : listen;
    await using second = await replicate({ ...QUICK, listen: own, folder: join(folder, '2'), seeds });
    await second.of().add(1);
    await second.ready();
  }
  for (const name of given.deleted) await rm(join(folder, name), { recursive: true });
  await using again = await replicate(first);
  const adding = again.of(NO_KEY, { timeoutMs: given.outcome === 1 ? 60_000 : 2_000 }).add(1);
  expect(await adding.catch(({ code }) => code)).toBe(given.outcome);
});

test('the only founder of a group over bytes is refused without its folder, once the group has grown', async () => {
  const [{ folder, listen }, other] = [await newPlace(), await newPlace()];
  vi.stubEnv('XDG_STATE_HOME', join(other.folder, '..'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const bytes = () => ({ apply: () => [], snapshot: () => ({ async *read() {}, release() {} }), async restore() {} });
  const startFirst = () => replicate({ id: 1, members: { 1: listen }, folder, machine: bytes() });
  {
    await using first = await startFirst();
    const members = { 1: listen, 2: other.listen };
    await using _second = await replicate({ id: 2, members, join: true, folder: other.folder, machine: bytes() });
    await first.addMember(2, other.listen);
  }
  await rm(folder, { recursive: true });
  await expect(startFirst()).rejects.toMatchObject({ code: 'InvalidConfig', details: { key: 'members' } });
});

test('a member without seeds may listen on any free port, also after a restart', async () => {
  const place = { ...(await newPlace()), listen: 'ws://127.0.0.1:0' };
  for (const total of [1, 2]) {
    await using member = await replicate({ ...QUICK, ...place });
    expect(await member.of().add(1)).toBe(total);
  }
});

test('with forceBootstrap, a majority of the seeds takes calls without waiting for the others', async () => {
  const places = [await newPlace(), await newPlace()];
  const seeds = [...places.map(({ listen }) => listen), `ws://127.0.0.2:${await freePort()}`];
  const sender = defineMachine({
    initial: () => ({}),
    commands: {
      add() {
        this.send('default', 'b', 'add', 2);
      },
    },
  });
  const options = { machine, machines: { sender }, numGroups: 1, seeds };
  await using first = await replicate({ ...options, ...places[0]!, forceBootstrap: true });
  await using _second = await replicate({ ...options, ...places[1]! });
  expect(await first.of('a', { timeoutMs: 25_000 }).add(1)).toBe(1);
  await first.machine('sender').of().add();
  await expect.poll(() => first.of('b').total(), { timeout: 25_000 }).toBe(2);
});

test('without onFailed, a member that fails says so on the console', async () => {
  const logged = vi.spyOn(console, 'error').mockReturnValue();
  await using member = await replicate({ ...QUICK, ...(await newPlace()), existingCluster: true });
  await expect(member.of().add(1)).rejects.toMatchObject({ code: 'JoinExhausted' });
  expect(logged.mock.calls).toMatchObject([[expect.any(String), { code: 'JoinExhausted' }]]);
});

test.each<[string, object]>([
  ['machine must be the result of defineMachine', { machine: { initial: machine.initial, commands: {} } }],
  ['onFailed must be a function', { onFailed: 1 }],
  ['sedes', { sedes: [] }],
  ['members must be an object', { id: 1 }],
  ['2 is not among the members: 1', { id: 2, members: { 1: 'ws://127.0.0.1:1' } }],
  ['the id one in members must be an integer', { id: 1, members: { one: 'ws://127.0.0.1:1' } }],
  ['either id and members, or listen and seeds', { id: 1, members: {}, seeds: [] }],
])('bad options are refused: %s', async (message, wrong) => {
  await expect(replicate({ machine, ...(await newPlace()), ...wrong })).rejects.toThrow(message);
});

test('the folder of a machine over bytes and that of a typed machine are not mistaken for each other', async () => {
  const overBytes = {
    apply: (commands: readonly unknown[]) => commands.map(() => new Uint8Array()),
    snapshot: vi.fn(),
    restore: vi.fn(),
  };
  const at = async (): Promise<{ folder: string; id: number; members: Record<number, string> }> => {
    const { folder, listen } = await newPlace();
    return { folder, id: 1, members: { 1: listen } };
  };
  const [ofBytes, ofTyped] = [await at(), await at()];
  {
    await using bytes = await replicate({ ...ofBytes, machine: overBytes });
    await using typed = await replicate({ ...ofTyped, ...QUICK });
    await Promise.all([bytes.propose(Uint8Array.of(1)), typed.of().add(1)]);
  }
  await expect(replicate({ ...ofBytes, machine })).rejects.toThrow('a machine over bytes');
  await expect(replicate({ ...ofTyped, machine: overBytes })).rejects.toThrow('a typed machine');
});

test('at a full quota, a command that adds data is refused, and one that frees some works', async () => {
  const queue = defineMachine({
    initial: () => [] as string[],
    commands: { push: (jobs) => jobs.push('x'.repeat(50_000)), take: (jobs) => jobs.shift()?.length },
  });
  await using member = await replicate({ ...QUICK, ...(await newPlace()), machine: queue, quotaBytes: 1_000_000 });
  let jobs = 0;
  const fill = async (): Promise<void> => {
    while (jobs < 100) jobs = await member.of().push();
  };
  await expect(fill()).rejects.toMatchObject({ code: 'QuotaExceeded', outcome: 'definite' });
  for (; jobs > 0; jobs--) expect(await member.of().take()).toBe(50_000);
  expect(await member.of().take()).toBeUndefined();
  await expect.poll(() => member.of().push(), { timeout: 60_000 }).toBe(1);
});

test('an erasure does not fill the quota of any replica, and names a state for which it has no room', async () => {
  const list = defineMachine({
    initial: () => [] as unknown[],
    commands: {
      push: (items, length: number) => items.push('x'.repeat(length)),
      // Each takes five bytes, and counts as three in the size of the state.
      pushFloats: (items, length: number) => items.push(Array.from({ length }, () => Math.fround(0.1))),
    },
  });
  const places = [await newPlace(), await newPlace(), await newPlace()];
  const seeds = places.map(({ listen }) => listen);
  const start = (at: number, quotaBytes: number) =>
    replicate({ machine: list, numGroups: 1, seeds, quotaBytes, ...places[at]! });
  const [member, ...others] = await Promise.all([start(0, 40_000_000), start(1, 40_000_000), start(2, 8_000_000)]);
  await using stack = new AsyncDisposableStack();
  for (const each of [member, ...others]) await stack.use(each).ready();
  await until('all vote', () => member.node.routing().groups.get(1)?.voters.length === 3);
  await until('a large one leads', () => member.node.transfer(1, member.node.nodeId).then(() => true), {
    retryErrors: true,
  });
  for (const length of [160_000, 1]) await member.of('large').pushFloats(length);
  for (let key = 0; key < 65; key++) for (const length of [100_000, 1]) await member.of(`${key}`).push(length);
  const { missed } = await (await member.client()).admin.erase();
  expect(await member.of('0').push(1)).toBe(3);
  expect(missed).toMatchObject(places.map(() => ({ reason: expect.stringContaining('{large}') })));
});

const jar = defineMachine({
  initial: () => ({ text: '' }),
  commands: {
    fill: (state, bytes: number) => void (state.text = 'x'.repeat(bytes)),
    plan(_, ms: number, name: string, bytes: number) {
      return this.schedule(this.now + ms, name, bytes);
    },
    hurry(_, id: string, name: string, bytes: number) {
      if (this.cancel(id)) this.schedule(this.now, name, bytes);
    },
    close() {
      this.remove();
    },
  },
  queries: { bytes: (state) => state.text.length },
});

test('at a full quota, timers that add nothing run, and one that adds data waits for room', async () => {
  await using member = await replicate({ ...QUICK, ...(await newPlace()), machines: { jar }, quotaBytes: 1_000_000 });
  const jars = member.machine('jar');
  const [grows, closes] = [
    await jars.of('grows').plan(1e9, 'fill', 1_000),
    await jars.of('closes').plan(1e9, 'close', 0),
  ];
  // The quota may refuse the last parts. Either way it is full, as the next line checks.
  await jars
    .of('ballast')
    .fill(1_200_000)
    .catch(() => undefined);
  await expect(jars.of('grows').plan(0, 'close', 0)).rejects.toMatchObject({ code: 'QuotaExceeded' });
  await jars.of('grows').hurry(grows, 'fill', 1_000);
  await jars.of('closes').hurry(closes, 'close', 0);
  await expect.poll(() => jars.show('closes'), { timeout: 60_000 }).toBeUndefined();
  expect(await jars.show('grows')).toMatchObject({ state: { text: '' }, timerCount: 1 });
  await jars.of('ballast').close();
  await expect.poll(() => jars.of('grows').bytes(), { timeout: 60_000 }).toBe(1_000);
});

test('a backlog of messages that fills the quota drains, although each makes its receiver grow', async () => {
  const list = defineMachine({
    initial: () => ({}),
    commands: {
      publish() {
        for (let n = 0; n < 20; n++) this.send('jar', `${n}`, 'fill', 1, 'x'.repeat(10_000));
      },
    },
  });
  await using member = await replicate({
    ...QUICK,
    ...(await newPlace()),
    machines: { jar, list },
    quotaBytes: 150_000,
  });
  await member.machine('list').of().publish();
  await expect.poll(async () => (await member.machine('list').show())?.outbox.length, { timeout: 60_000 }).toBe(0);
  expect(await member.machine('jar').of('19').bytes()).toBe(1);
});

test('at a full quota, effects and messages drain, and results and messages that add data wait for room', async () => {
  const release = Promise.withResolvers<void>();
  const relay = defineMachine({
    initial: () => ({ text: 'x'.repeat(2_000) }),
    commands: {
      start(_, done: 'grow' | 'pass') {
        this.effect('wait', [], { done });
      },
      grow: (state) => void (state.text += 'x'.repeat(1_000)),
      pass(state) {
        state.text = '';
        this.send('jar', 'shrinks', 'fill', 0);
        this.send('jar', 'grows', 'fill', 1_000);
      },
    },
    effects: { wait: () => release.promise },
  });
  const options = { ...QUICK, ...(await newPlace()), quotaBytes: 1_000_000 };
  await using member = await replicate({ ...options, machines: { jar, relay } });
  const [jars, relays] = [member.machine('jar'), member.machine('relay')];
  await Promise.all([jars.of('shrinks').fill(100), relays.of('a').start('grow'), relays.of('b').start('pass')]);
  await Promise.allSettled([jars.of('ballast').fill(1_200_000)]);
  await expect(relays.of('a').start('grow')).rejects.toMatchObject({ code: 'QuotaExceeded' });
  release.resolve();
  await expect.poll(() => jars.of('shrinks').bytes(), { timeout: 60_000 }).toBe(0);
  await expect.poll(() => relays.show('a'), { timeout: 60_000 }).toMatchObject({ outbox: [], timerCount: 1 });
  await expect.poll(() => relays.show('b'), { timeout: 60_000 }).toMatchObject({ outbox: [{ to: { key: 'grows' } }] });
  await jars.of('ballast').close();
  await expect.poll(() => jars.of('grows').bytes(), { timeout: 60_000 }).toBe(1_000);
  await expect.poll(async () => (await relays.show('a'))?.state.text.length, { timeout: 60_000 }).toBe(3_000);
});

test('at a full quota, failed work stays, and can be dropped', async () => {
  using _ = vi.spyOn(console, 'error').mockReturnValue();
  const shop = defineMachine({
    initial: () => ({}),
    commands: {
      refund(_state, bytes: number) {
        this.effect('refund', ['x'.repeat(bytes)], { attempts: 1 });
      },
    },
    effects: { refund: (_note: string) => Promise.reject(new Error('the bank is closed')) },
  });
  await using member = await replicate({
    ...QUICK,
    ...(await newPlace()),
    machines: { jar, shop },
    quotaBytes: 1_000_000,
  });
  const shops = member.machine('shop');
  const failed = async (): Promise<unknown[]> => {
    const keys = [];
    for await (const { key } of shops.listWork({ state: 'failed' })) keys.push(key);
    return keys;
  };
  for (const [key, bytes] of [
    ['large', 20_000],
    ['small', 10],
  ] as const) {
    await shops.of(key).refund(bytes);
    await expect.poll(failed, { timeout: 60_000 }).toContain(key);
  }
  await Promise.allSettled([member.machine('jar').of('ballast').fill(1_200_000)]);
  expect(await failed()).toEqual(['large', 'small']);
  for await (const { key, id } of shops.listWork()) await shops.dropWork(key, id);
  expect(await failed()).toEqual([]);
});

test('the quota of visitors stops their commands that add data, and no others', async () => {
  const place = await newPlace();
  await using member = await replicate({ ...QUICK, ...place, machines: { jar }, visitorQuotaBytes: 10_000 });
  await member.machine('jar').of().fill(20_000);
  await using admin = await connect(place.listen);
  const { privateKey, publicKey } = await createTokenKey();
  await admin.admin.tokens.addKey(publicKey);
  const token = await signToken(privateKey, {
    subject: 'ada',
    grants: [{ machine: 'jar', all: true, commands: ['fill'] }],
  });
  await using ada = await connect(place.listen, { token });
  const { fill } = ada.machine<typeof jar>('jar').of();
  await expect(fill(30_000)).rejects.toMatchObject({ code: 'QuotaExceeded', outcome: 'definite' });
  await admin.machine<typeof jar>('jar').of().fill(40_000);
  await fill(30_000);
});
