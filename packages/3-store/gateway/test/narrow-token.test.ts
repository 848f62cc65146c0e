import { coreOf, op } from '@flotilla/client/internal';
import type { Grant } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { OneAddress } from './one-address.js';

const DENIED = { code: 'PermissionDenied', outcome: 'definite' };

async function first<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}

test('a token uses the named keyspaces that it is granted, on any server and after a drop', () =>
  OneAddress.run(async (world) => {
    const token = world.sign('ada', [{ keyspace: 'room', prefix: '', allow: ['read', 'write'] }]);
    const admin = await world.gateways.get(world.node('n1'))!.client();
    const { db } = await world.visit(world.all, { token });
    const room = db.keyspace('room');
    expect(await room.get('k')).toBeUndefined();
    expect(await admin.keyspaces.list()).toEqual([]);
    await room.put('k', '1');
    expect((await admin.keyspace('room').get('k'))?.text()).toBe('1');

    // The next server has never heard of the id.
    world.node('n1').kill();
    expect((await room.get('k'))?.text()).toBe('1');
    const other = await world.gateways.get(world.node('n5'))!.client();
    await other.keyspaces.drop('room');
    expect(await room.get('k')).toBeUndefined();
    await other.keyspace('room').put('k', '2');
    expect((await room.get('k'))?.text()).toBe('2');

    await other.keyspace('secret').put('k', '3');
    await expect(db.keyspace('secret').get('k')).rejects.toMatchObject(DENIED);
    await expect(db.keyspace('new').put('k', '')).rejects.toMatchObject(DENIED);
    const { id } = (await coreOf(other).services.named.entry('secret', false))!;
    await expect(db.get('k', { keyspace: id })).rejects.toMatchObject({ code: 'KeyspaceDropped' });
    await expect(db.keyspaces.list()).rejects.toMatchObject(DENIED);
    await expect(db.keyspaces.drop('room')).rejects.toMatchObject(DENIED);
  }));

test('every method works within the grants of a token, and is refused at once beyond them', () =>
  OneAddress.run(async (world) => {
    const grants = [0, 'room'].flatMap((keyspace): Grant[] => [
      { keyspace, prefix: 'a/', allow: ['read', 'write'] },
      { keyspace, prefix: 'a/', allow: ['lock'] },
    ]);
    const { db } = await world.visit([world.node('n5')], { token: world.sign('ada', grants) });
    const outcomes: Record<string, unknown> = {};
    for (const [place, store] of [
      ['default', db],
      ['named', db.keyspace('room')],
    ] as const) {
      const methods: Record<string, (at: string) => Promise<unknown>> = {
        put: (at) => store.put(`${at}1`, '1', { ttlMs: 60_000, prevKv: true }),
        expire: (at) => store.expire(`${at}1`, Infinity),
        add: (at) => store.add(`${at}n`, 1),
        update: (at) => store.update(`${at}1`, () => '2'),
        json: (at) => store.json().put(`${at}j`, {}),
        txn: (at) =>
          store
            .txn()
            .do(op.put(`${at}t`, ''))
            .commit(),
        range: (at) => store.range({ prefix: at }),
        atomicRange: (at) => store.range({ prefix: at }, { atomic: true }),
        count: (at) => store.range({ prefix: at }, { countOnly: true }),
        scan: (at) => first(store.scan({ prefix: at })),
        follow: (at) => first(store.follow({ prefix: at })),
        register: async (at) => (await store.register(`${at}me`, 'here'))[Symbol.asyncDispose](),
        lease: async (at) => store.put(`${at}leased`, '', { lease: (await store.lease({ key: `${at}leased` })).id }),
        elect: async (at) => (await store.elect(`${at}e`, { value: 'ada' })).proclaim('Ada'),
        observe: (at) => first(store.observe(`${at}e`)),
        contenders: (at) => store.contenders(`${at}e`),
        tryLock: (at) => store.tryLock(`${at}try`),
        sharedLock: (at) => Promise.all([1, 2].map(() => store.lock(`${at}s`, { shared: true }))),
        queue: (at) => Promise.all([1, 2, 3].map(() => store.lock(`${at}p`, () => world.pass(50)))),
        underLock: (at) =>
          Promise.all([1, 2].map(() => store.lock(`${at}l`, (lock) => store.put(`${at}data`, '', { lock })))),
        deleteMany: async (at) => {
          for (let count = 0; count < 30; count++) await store.put(`${at}many/${count}`, '');
          await store.delete({ prefix: `${at}many/` }, { prevKv: true });
        },
        delete: (at) => store.delete({ prefix: at }),
        ...(store === db && {
          importLines: (at: string) => db.importLines(`{"key":"${at}i","value":"1"}\n`),
          exportLines: (at: string) => first(db.exportLines({ prefix: at })),
        }),
      };
      for (const [name, method] of Object.entries(methods)) {
        const begun = world.runtime.now();
        await method('a/').catch((error) => (outcomes[`${place} ${name}`] = error.message));
        const refusal = await method('b/').then(
          () => 'allowed',
          (error) => error.code,
        );
        if (refusal !== 'PermissionDenied') outcomes[`${place} ${name} beyond`] = refusal;
        if (world.runtime.now() - begun > 1_000) outcomes[`${place} ${name} is slow`] = true;
      }
    }
    expect(outcomes).toEqual({});
    await expect(first(db.exportGroup(1))).rejects.toMatchObject(DENIED);
    await expect(first(db.exportLines())).rejects.toMatchObject(DENIED);
  }));

test.each(['secret', 1])(
  'the next holder of a lock waits for the end of the former one’s permit in the keyspace %j, which its token lacks',
  (name) =>
    OneAddress.run(async (world) => {
      const admin = await world.gateways.get(world.node('n1'))!.client();
      const { services } = coreOf(admin);
      const keyspace = typeof name === 'number' ? name : (await services.named.entry(name, true))!.id;
      // What a holder leaves behind when it dies after a write under its lock.
      const permit = { kind: 'leaseGrant', lease: 7, ttlMs: 10_000, isPermit: true } as const;
      await services.coordination.calls.txn(
        { kind: 'txn', compares: [], success: [permit], failure: [] },
        keyspace,
        7,
        {},
      );
      await admin.put('{lock/job}+7', `w ${keyspace}`);
      const { db } = await world.visit([world.node('n5')], {
        token: world.sign('ada', [{ prefix: 'job', allow: ['lock'] }]),
      });
      await expect(db.put('{lock/job}+8', `w ${keyspace}`)).rejects.toMatchObject(DENIED);
      await expect(db.lock('job', { timeoutMs: 2_000 })).rejects.toMatchObject({ code: 'Timeout' });
      await expect(db.tryLock('job', { timeoutMs: 1_000 })).rejects.toMatchObject({ code: 'Timeout' });
      expect(await admin.leases.list({ keyspace })).toMatchObject([{ id: 7 }]);
      await using _lock = await db.lock('job');
      expect(await admin.leases.list({ keyspace })).toEqual([]);
    }),
);

test.each(['n1', 'n5'])('through %s, a token that reads all keys gets none of a machine', (node) =>
  OneAddress.run(async (world) => {
    const admin = await world.gateways.get(world.node('n1'))!.client();
    const { db } = await world.visit([world.node(node)], {
      token: world.sign('ada', [{ keyspace: 0, prefix: '', allow: ['read'] }]),
    });
    const watch = db.watch({ prefix: '' });
    await watch.started;
    for (const tag of 'abcdef') await admin.put(`_machine/{${tag}}`, 'secret');
    for (const key of ['A', 'z']) await admin.put(key, '');
    const seen = [];
    for await (const { kv } of watch.events()) if (seen.push(kv.keyText()) === 2) break;
    const scanned = [];
    for await (const pair of db.scan({ prefix: '' })) scanned.push(pair.keyText());
    const { count } = await db.range({ prefix: '' }, { countOnly: true });
    expect([seen.toSorted(), scanned, count]).toEqual([['A', 'z'], ['A', 'z'], 2]);
    await expect(db.range({ prefix: '_machine/' })).rejects.toMatchObject(DENIED);
  }),
);
