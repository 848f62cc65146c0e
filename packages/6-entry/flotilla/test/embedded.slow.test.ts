import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort, freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { defineMachine, type FlotillaError, replicate, serve, webSocketTransport } from '../src/index.js';

test('members behind one name found one cluster, and restart in turn under load without an unknown outcome', async () => {
  await using folder = await temporaryFolder();
  const port = await freePort();
  const machine = defineMachine({ initial: () => ({ sold: 0 }), commands: { book: (show) => ++show.sold } });
  const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
  let showsAll = false;
  const start = (host: string) => {
    const resolve = async () => (showsAll ? hosts : [host]).map((address) => ({ address, family: 4 }));
    return replicate({
      machine,
      folder: join(folder.path, host),
      listen: `ws://${host}:${port}`,
      seeds: [`ws://app.test:${port}`],
      founders: 3,
      numGroups: 2,
      transports: [webSocketTransport({ resolve })],
    });
  };
  const members = await Promise.all(hosts.map(start));
  await until('each waits', () => members.every((each) => JSON.stringify(each.readiness()).includes('3 founders')));
  showsAll = true;
  const areVoters = () => members[0]!.node.groupStatuses().every((group) => group.members.length === 3);
  const settled = () => until('all are ready', () => members.every((each) => each.readiness().ready) && areVoters());
  await settled();

  const seats: number[] = [];
  const sell = async (member: (typeof members)[number]): Promise<string> => {
    try {
      for (;;) seats.push(await member.of('friday').book());
    } catch (error) {
      return `${(error as FlotillaError).code} ${(error as FlotillaError).outcome}`;
    }
  };
  const sellers = members.map(sell);
  for (const [at, host] of hosts.entries()) {
    await members[at]!.stop();
    sellers.push(sell((members[at] = await start(host))));
    await settled();
  }
  await Promise.all(members.map((each) => each.stop()));
  expect(new Set(await Promise.all(sellers.slice(0, 3)))).toEqual(new Set(['Shutdown definite']));
  expect(seats.length).toBeGreaterThan(3);
  expect(new Set(seats).size).toBe(seats.length);
});

test('with rejoinAfterRemoval, a server that was removed sets its folder aside and joins under a new id', async () => {
  await using folder = await temporaryFolder();
  const [seed, listen] = (await freePorts(2)).map((port) => `ws://127.0.0.1:${port}`) as [string, string];
  await using first = await serve({ folder: join(folder.path, 'a'), listen: seed, numGroups: 1, replicationFactor: 1 });
  await first.ready();
  const options = { folder: join(folder.path, 'b'), listen, seeds: [seed], rejoinAfterRemoval: true };
  const failure = Promise.withResolvers<FlotillaError>();
  const second = await serve({ ...options, onFailed: failure.resolve });
  await until('it is active', () => first.node.topology().nodes.get(2)?.state === 'active');
  await (await first.client()).admin.members.remove(2, { timeoutMs: 60_000 });
  expect((await failure.promise).code).toBe('UnknownIncarnation');
  await second.stop();
  await using again = await serve(options);
  await again.ready();
  expect(again.node.nodeId).toBe(3);
  expect(await readdir(folder.path)).toContainEqual(expect.stringMatching(/^b\.removed-/));
});

test('with rejoinAfterRemoval, the start of a sixth server ends, although it has no replica of group 0', async () => {
  await using folder = await temporaryFolder();
  await using servers = new AsyncDisposableStack();
  const addresses = (await freePorts(6)).map((port) => `ws://127.0.0.1:${port}`);
  const shared = { seeds: addresses.slice(0, 1), founders: 1, numGroups: 1, rejoinAfterRemoval: true };
  const start = (at: number) => serve({ ...shared, folder: join(folder.path, `${at}`), listen: addresses[at]! });
  for (let at = 0; at < 5; at++) servers.use(await start(at));
  for (const occasion of ['join', 'restart']) {
    await using sixth = await start(5);
    const held = sixth.node.groupStatuses().map(({ group }) => group);
    expect(held, occasion).not.toContain(0);
  }
});

test('when ready() of a late third member resolves, it votes, and another member may stop', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const machine = defineMachine({
    initial: () => ({ text: '' }),
    commands: { set: (note, text: string) => void (note.text = text) },
  });
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `ws://127.0.0.1:${port}`]));
  const start = async (id: number, more = {}) =>
    running.use(await replicate({ machine, id, members, numGroups: 2, folder: join(folder.path, `${id}`), ...more }));
  const [first, second] = [await start(1, { forceBootstrap: true }), await start(2)];
  await Promise.all([first.ready(), second.ready()]);
  // With this much data, the third gets its replicas only some time after its join.
  await first.of('note').set('x'.repeat(100_000));
  const third = await start(3);
  await third.ready();
  expect(third.node.groupStatuses().map((group) => group.members.length)).toEqual([3, 3, 3]);
  await first.stop();
  await third.of('note').set('new');
});
