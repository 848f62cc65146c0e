import { DIRECTORY_KEYSPACE, upkeepKeyspace } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { digestOf, keyed, served, visiting, type World } from './served-cluster.js';

const ONE_GROUP = { config: { numGroups: 1 } };
const IN_DIRECTORY = { keyspace: DIRECTORY_KEYSPACE };

/** Names of keys whose group is not group 1. */
async function outsideGroup1({ db }: World, keyOf = (name: string) => name): Promise<string[]> {
  const groups = await Promise.all(
    [...'abcdefghijkl'].map(async (name) => ({ name, ...(await db.put(`{${keyOf(name)}}!`, '')) })),
  );
  return groups.filter(({ group }) => group !== 1).map(({ name }) => name);
}

/** Group 1 answers nothing until the result is called. */
function silenceGroup1({ cluster }: World): () => void {
  let isSilent = true;
  for (const { node } of cluster.all) {
    const [submit, submitRead] = [node.submit.bind(node), node.submitRead.bind(node)];
    node.submit = (group, ...rest) => (isSilent && group === 1 ? undefined : submit(group, ...rest));
    node.submitRead = (group, ...rest) => (isSilent && group === 1 ? undefined : submitRead(group, ...rest));
  }
  return () => void (isSilent = false);
}

test('the repeat of a lock renews it, and is refused once the lock is lost or released', () =>
  served(ONE_GROUP, async ({ a, b, sleep }) => {
    const take = 'POST /lock/job?ttlMs=2000';
    const first = await keyed(a, 1).json(take);
    await sleep(1_500);
    expect(await keyed(b, 1).json(take)).toEqual(first);
    await sleep(1_500);
    expect(await b.verdict(take)).toBe('409 LockHeld');
    await sleep(1_500);
    const second = await keyed(b, 2).json(take);
    expect((await keyed(a, 1).json(take)).error).toMatchObject({ code: 'LeaseExpired', outcome: 'definite' });
    await b.fetch(`POST /release/${second.lock}`);
    expect(await keyed(a, 2).verdict(take)).toBe('409 LeaseExpired');
  }));

test('a refused repeat does not say that nothing was applied, and a refused first request does', () =>
  served(ONE_GROUP, async ({ a }) => {
    const ada = visiting(a, 'ada', { writesPerSecond: 1 });
    expect(await keyed(ada, 1).json('POST /add/n', 1)).toEqual({ value: 1 });
    expect((await keyed(ada, 1).json('POST /add/n', 1)).error).toMatchObject({
      code: 'Overloaded',
      outcome: 'unknown',
    });
    expect((await keyed(ada, 2).json('POST /add/n', 1)).error).toMatchObject({
      code: 'Overloaded',
      outcome: 'definite',
    });
    const { error } = await keyed(a.with({ authorization: 'Bearer' }), 1).json('POST /add/n', 1);
    expect(error).toMatchObject({ code: 'Unauthorized', outcome: 'unknown' });
  }));

test('writes and locks of other groups are applied once while group 1 is down, and after it is back', () =>
  served({}, async (world) => {
    const { a, b, sleep } = world;
    const [[key], [name]] = [await outsideGroup1(world), await outsideGroup1(world, (lock) => `lock/${lock}`)];
    const add = `POST /add/${key}`;
    await keyed(a, 'before').json(add, 1);
    const revive = silenceGroup1(world);
    const twice = async (line: string, body?: object | number) => {
      const first = await keyed(a, line).json(line, body);
      expect(await keyed(b, line).json(line, body)).toEqual(first);
      return first;
    };
    expect(await keyed(b, 'before').json(add, 1)).toEqual({ value: 1 });
    expect(await twice(add, 1)).toEqual({ value: 2 });
    expect(await twice('POST /txn', { do: [{ op: 'add', key, value: 1 }] })).toMatchObject({ results: [{ value: 3 }] });
    expect(await twice(`DELETE /range?prefix={${key}}`)).toEqual({ deleted: 1 });
    const { lock } = await twice(`POST /lock/${name}`);
    expect(await twice(`POST /release/${lock}`)).toEqual({ released: true });
    revive();
    await sleep(11_000);
    expect(await twice(add, 1)).toEqual({ value: 2 });
    await sleep(100);
    expect(await keyed(a, 'before').verdict('PUT /kv/other?keyspace=1')).toBe('422 KeyReused');
  }));

test('a repeat after a split is not applied again, even if the parent and the directory are down', () =>
  served(ONE_GROUP, async (world) => {
    for (const key of 'abcdefghijkl') await keyed(world.a, key).json(`POST /add/${key}`, 1);
    await world.db.admin.split(1);
    const [first = '', second = ''] = await outsideGroup1(world);
    expect(await keyed(world.b, first).json(`POST /add/${first}`, 1)).toEqual({ value: 1 });
    silenceGroup1(world);
    expect(await keyed(world.a, second).json(`POST /add/${second}`, 1)).toEqual({ value: 1 });
  }));

test('the record names the stamp of its session, and no session with another stamp takes the repeat', () =>
  served(ONE_GROUP, async ({ a, b, db, sleep }) => {
    await sleep(2_000);
    await keyed(a, 'once').json('POST /add/n', 1);
    const [key, home] = [`request//${digestOf('once')}`, { keyspace: upkeepKeyspace(1) }];
    const record = (await db.get(key, home))!.json<{ stamp: number }>();
    expect(record.stamp).toBeGreaterThan(0);
    await db.json().put(key, { ...record, stamp: record.stamp + 1 }, home);
    expect((await keyed(b, 'once').json('POST /add/n', 1)).error).toMatchObject({ code: 'SessionExpired' });
  }));

test('the records of release 0.3 count', () =>
  served({}, async (world) => {
    const { a, db } = world;
    const [key] = await outsideGroup1(world);
    const add = `POST /add/${key}`;
    const request = digestOf(`["POST","/v1/add/${key}",null,null]1`);
    await db.json().put(`request//${digestOf('old')}`, { request, session: '0'.repeat(32) }, IN_DIRECTORY);
    expect(await keyed(a, 'old').verdict(add, '1')).toBe('409 SessionExpired');
  }));

test('a key in quotes is the same key, and the records of release 0.4 count', () =>
  served({ config: { numGroups: 1 } }, async ({ a, b, db, sleep }) => {
    await sleep(2_000);
    const [quoted, bare] = [String.raw`"a\"b"`, 'a"b'];
    await keyed(a, quoted).json('POST /add/n', 1);
    expect(await keyed(b, bare).json('POST /add/n', 1)).toEqual({ value: 1 });
    const recordOf = async (key: string) => (await db.get(`request//${digestOf(key)}`, IN_DIRECTORY))?.text();
    expect(await recordOf(quoted)).toBeUndefined();
    await db.json().put(`request//${digestOf('"old"')}`, { request: 'of release 0.4' }, IN_DIRECTORY);
    expect(await keyed(a, '"old"').verdict('POST /add/n', '1')).toBe('422 KeyReused');
  }));

test('an answer from before a restore is not repeated', () =>
  served(ONE_GROUP, async ({ a, db }) => {
    const request = digestOf('["DELETE","/v1/range?prefix=",null,null]');
    const reply = { status: 200, headers: {}, body: '{"deleted":7}' };
    for (const cluster of [db.clusterId, 'former']) {
      await db
        .json()
        .put(`request//${digestOf(cluster)}`, { request, reply, grants: digestOf('null'), cluster }, IN_DIRECTORY);
    }
    expect(await keyed(a, db.clusterId).json('DELETE /range?prefix=')).toEqual({ deleted: 7 });
    expect(await keyed(a, 'former').verdict('DELETE /range?prefix=')).toBe('409 SessionExpired');
  }));

test('at a full quota, repeats, locks and deletes work, and a refused write leaves no record', () =>
  served({ ...ONE_GROUP, nodeOptions: () => ({ quotaBytes: 100_000 }) }, async ({ a, db }) => {
    const txn = { do: [{ op: 'put', key: 'gone', value: '1' }] };
    const first = await keyed(a, 'early').json('POST /txn', txn);
    await Promise.all([db.delete('gone'), db.put('small', ''), db.put('large', new Uint8Array(200_000))]);
    expect(await keyed(a, 'refused').verdict('PUT /kv/more', '1')).toBe('507 QuotaExceeded');
    expect((await db.range({ prefix: 'request/' }, IN_DIRECTORY)).count).toBe(1);
    expect(await keyed(a, 'early').json('POST /txn', txn)).toEqual(first);
    const { lock } = await keyed(a, 'lock').json('POST /lock/job');
    for (const line of [`DELETE /kv/small?lock=${lock}`, 'DELETE /range?prefix=large']) {
      expect([await keyed(a, line).json(line), await keyed(a, line).json(line)]).toEqual([
        { deleted: 1 },
        { deleted: 1 },
      ]);
    }
  }));
