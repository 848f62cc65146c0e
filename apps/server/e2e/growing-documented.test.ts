import { statusesAt, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import type { MemberReport } from '@flotilla/client';
import { connect } from './harness/client.js';
import { CountingLoad } from './harness/counters.js';
import { commandsOf, DocumentedShell } from './harness/documented-shell.js';

/** The starting point of the page: three servers. */
const THREE_SERVERS = `for id in 1 2 3; do flotilla serve --data-folder data/$id --listen ws://127.0.0.1:710$id --http http://127.0.0.1:720$id --seeds ws://127.0.0.1:7101,ws://127.0.0.1:7102,ws://127.0.0.1:7103 & done`;

test('docs/guide/growing.md spreads the data of three servers over six, replaces one, takes one out and splits groups, under load', async () => {
  await using folder = await temporaryFolder();
  await using shell = await DocumentedShell.open(folder.path);
  const tryToType = (commands = '') => shell.type(`export FLOTILLA_ENDPOINTS=ws://127.0.0.1:7101\n${commands}`);
  const type = async (commands?: string): Promise<string> => {
    const { code, said } = await tryToType(commands);
    expect(code, said).toBe(0);
    return said;
  };
  await type(THREE_SERVERS);
  await using connected = await connect([1, 2, 3].map((id) => `ws://127.0.0.1:${shell.peers}${id}`));
  const { client } = connected;
  /** In how many data groups each server votes, fewest first; servers that have left are not counted. */
  const replicas = async (): Promise<string> => {
    const members: readonly MemberReport[] = await client.admin.members.list();
    const counts = members
      .filter(({ state }) => state === 'active')
      .map(({ voterOf }) => voterOf.filter((group) => group !== 0).length);
    return counts.toSorted((a, b) => a - b).join();
  };
  const idAtPort = async (lastDigit: string): Promise<number | undefined> =>
    (await client.admin.members.list()).find(({ addresses }) => addresses[0]?.endsWith(lastDigit))?.id;
  await until('three servers hold everything', async () => (await replicas()) === '8,8,8');
  for (let key = 0; key < 200; key++) await client.put(`key/${key}`, String(key));
  const counters = client.watch({ prefix: 'growing/' });
  await counters.started;
  /** The values of each counter, as the watch has reported them. */
  const watched = new Map<string, number[]>();
  const watching = (async () => {
    for await (const { kv } of counters.events()) {
      const values = watched.get(kv.keyText()) ?? [];
      watched.set(kv.keyText(), values);
      values.push(Number(kv.text()));
    }
  })();
  await using load = new CountingLoad(client, 'growing', 4);

  const [add, look, dryRun] = await commandsOf('guide/growing.md', 'Add servers');
  await type(add?.replace('& done', '& echo $! >$id.pid; done'));
  await until('six servers hold equally many replicas', async () => (await replicas()) === '4,4,4,4,4,4');
  expect(await type(look)).toMatch(/a copy of group \d goes from node \d to node \d/);
  // A sweep plans nothing while leadership moves, and it moves until the leaders are spread.
  await until('the leaders are spread and no replica moves', async () => {
    const statuses = await statusesAt([1, 2, 3, 4, 5, 6].map((id) => `http://127.0.0.1:${shell.http}${id}`));
    const led = statuses.map(({ groups }) => groups.filter(({ group, role }) => group > 0 && role === 'leader').length);
    const isKnown = statuses.every(
      ({ groups, moves }) => (moves?.length ?? 0) === 0 && groups.every(({ leader }) => leader > 0),
    );
    return led.toSorted((a, b) => a - b).join() === '1,1,1,1,2,2' && isKnown;
  });
  // After a stall, it first speaks of an election, or of a server that comes and goes.
  await until('a dry run has a plan', async () => /moves: placement is even|would go/.test(await type(dryRun)));

  const [watch] = await commandsOf('guide/growing.md', 'Watch it');
  expect(await type(watch)).toMatch(/\d\/6 nodes up.*WRITES\/S.*placement is even/s);
  expect(JSON.parse(await type('flotilla rebalance log --json'))).toBeInstanceOf(Array);

  const [replace = ''] = await commandsOf('guide/growing.md', 'Replace a dead server');
  const five = await idAtPort('5');
  await type('kill -9 $(cat 5.pid)');
  await type(replace.replace('replace 5', `replace ${five}`));
  await type('flotilla rebalance --wait');
  expect(await replicas()).toBe('4,4,4,4,4,4');
  expect(await idAtPort('7')).toBe(7);

  const [maintenance, pause] = await commandsOf('guide/growing.md', 'Maintenance');
  // `may-stop` says no while a group changes its leader, and the new server is given groups to lead.
  const maintained = await until('server 2 may stop', async () => {
    const typed = await tryToType(maintenance);
    return !typed.said.includes('must not stop now') && typed;
  });
  expect(maintained).toMatchObject({ code: 0, said: expect.stringMatching(/is cordoned.*yes: .*may lead again/s) });
  await type(pause);

  const [remove = ''] = await commandsOf('guide/growing.md', 'Take a server out');
  await type(remove.replace('remove 6', `remove ${await idAtPort('6')}`));
  await until('five servers hold equally many replicas', async () => (await replicas()) === '4,5,5,5,5');

  const [factor] = await commandsOf('guide/growing.md', 'Change the replication factor');
  expect(await type(factor)).toMatch(/is 5 \(it was 3\).*is 3 \(it was 5\)/s);
  expect(await shell.type('flotilla replication-factor 1 --endpoints ws://127.0.0.1:7101')).toMatchObject({ code: 6 });
  await type('flotilla rebalance --wait');
  expect(await replicas()).toBe('4,5,5,5,5');

  const [split, migrate] = await commandsOf('guide/growing.md', 'Split a group');
  expect(await type(split)).toContain('group 3 gave 64 vShards to the new group 9');
  expect(await type(migrate)).toMatch(/vShard 17 is in group 10, on nodes .*2/);
  await load.verify();
  await until('the watch has all writes', () => [...watched.values()].flat().length >= load.acknowledged);
  counters.close();
  await watching;
  for (const values of watched.values()) expect(values).toEqual(values.map((_, at) => at + 1));
  expect((await client.range({ prefix: 'key/' }, { countOnly: true })).count).toBe(200);
});
