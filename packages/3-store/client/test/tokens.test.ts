import { toHex, utf8Encode } from '@flotilla/bytes/internal';
import { notReady, tokenExpired, unauthorized } from '@flotilla/errors/internal';
import type { Grant, SubjectLimits } from '@flotilla/protocol';
import { DEFAULT_SUBJECT_LIMITS, type VerifiedToken } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { type ClientOptions, FlotillaClient } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

const ALL: Grant[] = [{ keyspace: 0, prefix: '', allow: ['read', 'write', 'lock'] }];

/** A cluster whose servers know tokens by a table, in the place of signatures. */
async function withTokens(body: (world: World) => Promise<void>) {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 2 } });
  await cluster.settle(body(new World(cluster, await cluster.connect())));
}

class World {
  readonly revoked = new Set<string>();
  readonly logged: string[] = [];
  readonly cluster;
  readonly admin;
  readonly #runtime;
  readonly #tokens = new Map<string, VerifiedToken>();

  constructor(cluster: RealCluster, admin: FlotillaClient) {
    this.cluster = cluster;
    this.admin = admin;
    this.#runtime = cluster.virtual.createRuntime();
    const revocation = ({ subject }: VerifiedToken) =>
      this.revoked.has(subject) ? unauthorized('revoked') : undefined;
    const verify = async (text: string) => {
      const token = this.#tokens.get(text);
      if (token === undefined) throw unauthorized('unknown');
      if (token.expiresAtMs <= this.#runtime.wallClock()) throw tokenExpired();
      return revocation(token) === undefined ? token : Promise.reject(revocation(token));
    };
    for (const { endpoint } of cluster.all) {
      const log = (refusal: object) => this.logged.push(JSON.stringify(refusal));
      endpoint.attach({ tokens: { verify, revocation }, log });
    }
  }

  sign(subject: string, grants = ALL, ttlMs = 600_000, limits: Partial<SubjectLimits> = {}) {
    const text = `a.secret${this.#tokens.size}.c`;
    const owner = toHex(utf8Encode(subject.padEnd(16).slice(0, 16)));
    const now = this.#runtime.wallClock();
    const times = { issuedAtMs: now, expiresAtMs: now + ttlMs };
    this.#tokens.set(text, {
      subject,
      owner,
      keyId: 'k',
      grants,
      ...times,
      limits: { ...DEFAULT_SUBJECT_LIMITS, ...limits },
    });
    return text;
  }

  connect(token: NonNullable<ClientOptions['token']>, more: Partial<ClientOptions> = {}) {
    const transports = [
      this.cluster.network.transport(`visitor-${this.#runtime.random()}`, { runtime: this.#runtime }),
    ];
    return FlotillaClient.connect({
      endpoints: this.cluster.seeds,
      runtime: this.#runtime,
      transports,
      token,
      ...more,
    });
  }

  pass(ms: number) {
    return delay(this.#runtime, ms);
  }
}

/** The values that a watch delivers, and then the code that ends it. */
function valuesOf(client: FlotillaClient, key: string) {
  const seen: string[] = [];
  const read = async () => {
    for await (const { kv } of client.watch(key).events()) seen.push(kv.text());
  };
  read().catch((error) => seen.push(error.code));
  return seen;
}

test('a token has its grants and no other rights; refusals are logged without it', () =>
  withTokens(async (world) => {
    const db = await world.connect(world.sign('ada', [{ prefix: 'ada/', allow: ['read', 'write'] }]));
    await db.put('ada/1', 'v');
    expect((await db.range({ prefix: 'ada/' })).count).toBe(1);
    const calls = [
      db.put('bob/1', ''),
      db.delete({ prefix: '' }),
      db.watch({ from: 'ada/' }).started,
      db.lock('l'),
      db.admin.members.list(),
    ];
    await Promise.all(
      calls.map((call) => expect(call).rejects.toMatchObject({ code: 'PermissionDenied', outcome: 'definite' })),
    );
    await expect(world.connect('a.secret.c')).rejects.toMatchObject({ code: 'Unauthorized' });
    expect(world.logged.join()).toMatch(/the token may not .*"subject":"ada"/);
    expect(world.logged.join()).not.toContain('secret');
  }));

test('watches and locks go on across renewals, also if getting a token fails once', () =>
  withTokens(async (world) => {
    let calls = 0;
    const db = await world.connect(() =>
      ++calls === 3 ? Promise.reject(new Error('offline')) : world.sign('ada', ALL, 3_000),
    );
    const connected: boolean[] = [];
    const watch = db.watch('k', { onConnection: (isUp) => connected.push(isUp) });
    const lock = await db.lock('l');
    await world.pass(10_000);
    await db.put('k', 'v', { lock });
    expect((await watch[Symbol.asyncIterator]().next()).value?.events[0]?.kv.text()).toBe('v');
    expect([connected.includes(false), calls > 4 && calls < 9]).toEqual([false, true]);
  }));

test.each([
  ['returns an error page', () => '<h1>Bad Gateway</h1>'],
  ['returns a token that has expired', () => Promise.resolve('a.secret0.c')],
])('a watch and a follower outlive a time in which the token function %s', (_, broken) =>
  withTokens(async (world) => {
    let isBroken = false;
    const db = await world.connect(() => (isBroken ? broken() : world.sign('ada', ALL, 3_000)));
    const seen = valuesOf(db, 'k');
    isBroken = true;
    await world.pass(8_000);
    const followed = db.follow('k')[Symbol.asyncIterator]().next();
    await world.admin.put('k', 'v');
    await world.pass(4_000);
    isBroken = false;
    await world.pass(6_000);
    expect([seen, (await followed).value?.size]).toEqual([['v'], 1]);
  }),
);

test('a watch stops when its token expires, is revoked, or is renewed without the grant', () =>
  withTokens(async (world) => {
    let grants = ALL;
    const tokens = [world.sign('ada', ALL, 3_000), () => world.sign('bob'), () => world.sign('eve', grants, 3_000)];
    const seen = await Promise.all(tokens.map(async (token) => valuesOf(await world.connect(token), 'k')));
    await world.pass(500);
    await world.admin.put('k', 'before');
    world.revoked.add('bob');
    grants = [];
    await world.pass(2_500);
    await world.admin.put('k', 'after');
    await world.pass(6_000);
    expect(seen).toEqual([
      ['before', 'Unauthorized'],
      ['before', 'Unauthorized'],
      ['before', 'PermissionDenied'],
    ]);
  }));

test('a lease belongs to its subject, and a lock passes from one subject to the next', () =>
  withTokens(async (world) => {
    const [ada, eve] = [await world.connect(world.sign('ada')), await world.connect(world.sign('eve'))];
    const lock = await ada.lock('l');
    await ada.put('k', 'v', { lock });
    await expect(eve.leases.revoke(lock.lease)).rejects.toMatchObject({ code: 'LeaseExpired' });
    expect([await eve.leases.keepAlive(lock.lease), await eve.leases.get(lock.lease), await eve.leases.list()]).toEqual(
      [0, undefined, []],
    );
    expect(await ada.leases.list()).toHaveLength(1);
    await world.admin.leases.revoke(lock.lease);
    await eve.lock('l', (own) => eve.put('k', 'w', { lock: own }));
  }));

test('two subjects with the same client id do not share a session', () =>
  withTokens(async (world) => {
    const sums = [];
    for (const subject of ['ada', 'eve']) {
      const real = world.cluster.virtual.createRuntime();
      const runtime = new Proxy(real, {
        get: (_, name: 'now') =>
          name === ('randomBytes' as string) ? (length: number) => new Uint8Array(length) : real[name]?.bind(real),
      });
      sums.push(await (await world.connect(world.sign(subject), { runtime })).add('n', 1));
    }
    expect(sums).toEqual([1, 2]);
  }));

test('a subject that reaches a limit is refused, and others are not', () =>
  withTokens(async (world) => {
    const limited = (limits: Partial<SubjectLimits>, subject = Object.keys(limits).join()) =>
      world.connect(world.sign(subject, ALL, 600_000, limits), { requestTimeoutMs: 500 });
    await expect((await limited({ writeBytes: 100 })).put('k', 'v'.repeat(100))).rejects.toThrow('allows 100');

    const writer = await limited({ writeBytesPerHour: 700 });
    await Promise.all([writer.put('k', ''), writer.put('k', '')]);
    await expect(writer.put('k', '')).rejects.toThrow('writeBytesPerHour');
    await writer.delete('k');

    const fast = await limited({ writesPerSecond: 10 });
    const writes = await Promise.allSettled(Array.from({ length: 50 }, () => fast.put('k', '')));
    expect(writes.filter(({ status }) => status === 'fulfilled').length).toBeLessThan(16);

    const first = await limited({ connections: 1 });
    await expect(limited({ connections: 1 })).rejects.toThrow('connections of 1');
    await first.close();
    await world.pass(50);
    await (await limited({ connections: 1 })).put('k', 'v');
  }));

test('a limit that no wait within the timeout lifts is reported at once, with its name and the wait', () =>
  withTokens(async (world) => {
    const token = world.sign('ada', ALL, 600_000, { writeBytesPerHour: 20_000, watches: 1, connections: 1 });
    const db = await world.connect(token);
    const value = 'x'.repeat(15_000);
    await db.put('{lock/l}data', value);
    await db.watch('k').started;
    const calls = [db.put('{lock/l}data', value), db.lock('l', { value }), db.watch('k').started, world.connect(token)];
    const errors = Promise.all(calls.map((call) => call.catch((error: unknown) => error)));
    expect(await Promise.race([errors, world.pass(100)])).toMatchObject([
      { code: 'Overloaded', outcome: 'definite', details: { retryAfterMs: expect.closeTo(1_920_000, -5) } },
      ...['writeBytesPerHour', 'watches', 'connections'].map((resource) => ({ details: { resource } })),
    ]);
  }));

test('a call waits for a rate that recovers in time; connecting and sessions use up none of it', () =>
  withTokens(async (world) => {
    const db = await world.connect(world.sign('ada', ALL, 600_000, { readsPerSecond: 1, writesPerSecond: 1 }));
    // A subject's writes wait for cluster level 3, as this one does.
    await world.admin.add('n', 1);
    await world.pass(1_000);
    await db.put('k', '1', { timeoutMs: 100 });
    await db.get('k', { timeoutMs: 100 });
    await expect(db.put('k', '2', { timeoutMs: 900 })).rejects.toMatchObject({ code: 'Overloaded' });
    await db.put('k', '3', { timeoutMs: 1_200 });
  }));

test('attempts that are turned away before they start use up no rate', () =>
  withTokens(async (world) => {
    const db = await world.connect(world.sign('ada', ALL, 600_000, { writesPerSecond: 1 }));
    for (const { node } of world.cluster.all)
      vi.spyOn(node, 'submit').mockImplementation((_group, _bytes, sink, slot) =>
        sink.failed(slot, notReady('starting')),
      );
    await expect(db.add('n', 1, { timeoutMs: 100 })).rejects.toThrow('the last attempt: NotReady');
  }));

test('the holds of an import do not use up the bytes of its lines', () =>
  withTokens(async (world) => {
    const grants = [{ prefix: '_machine/', allow: ['write' as const] }];
    const db = await world.connect(world.sign('ada', grants, 600_000, { writeBytesPerHour: 400 }));
    const counts = await db.importLines('{"key":"_machine/{a}/part/1/0","value":""}');
    expect(counts).toEqual({ imported: 1, expired: 0, leased: 0 });
    await expect(db.put('_machine/{b}', '')).rejects.toThrow('writeBytesPerHour');
  }));

test('the holds of an import do not use up the rate of its lines', () =>
  withTokens(async (world) => {
    const grants = [{ prefix: '_machine/', allow: ['write' as const] }];
    const db = await world.connect(world.sign('ada', grants, 600_000, { writesPerSecond: 1 }));
    await world.pass(5_000);
    const written = new Promise((onProgress) => {
      void db.importLines('{"key":"_machine/{a}/part/1/0","value":""}', { onProgress });
    });
    expect(await Promise.race([written, world.pass(500)])).toMatchObject({ imported: 1 });
    await world.pass(5_000);
  }));

test('the holds of an import are renewed and ended although the rates are used up, and other leases are not', () =>
  withTokens(async (world) => {
    const grants = [...ALL, { prefix: '_machine/', allow: ['write' as const] }];
    const limits = { writesPerSecond: 1, readsPerSecond: 1 };
    const db = await world.connect(world.sign('ada', grants, 600_000, limits));
    // Each server counts on its own, so the leaders must have settled, and all keys are in the vShard of the hold.
    await world.pass(5_000);
    const { id } = await db.leases.grant({ key: '{a}', ttlMs: 500_000 });
    const atOnce = { timeoutMs: 100 };
    async function* source(): AsyncGenerator<string> {
      yield '{"key":"_machine/{a}/part/1/0","value":""}\n';
      await world.pass(5_000);
      await db.get('{a}');
      await db.leases.keepAlive(id, atOnce);
      await db.put('{a}', '');
      // It could be a hold from another leader, so one is free. That must not cost the import its own.
      await db.leases.revoke(id, atOnce);
      await expect(db.leases.revoke(id, atOnce)).rejects.toMatchObject({ details: { resource: 'writesPerSecond' } });
    }
    await db.importLines(source());
    await expect(db.leases.keepAlive(id, atOnce)).rejects.toMatchObject({ details: { resource: 'readsPerSecond' } });
    await expect(db.leases.revoke(id, atOnce)).rejects.toMatchObject({ details: { resource: 'writesPerSecond' } });
  }));

test('a write that the cluster turns away costs no bytes', () =>
  withTokens(async (world) => {
    const db = await world.connect(world.sign('ada', ALL, 600_000, { writeBytesPerHour: 400 }));
    await world.admin.put('full', '');
    for (const { groups } of world.cluster.all) groups.quota.limit([{ quota: 'memory', limit: 1 }]);
    await expect(db.put('k', '')).rejects.toThrow('QuotaExceeded');
    for (const { groups } of world.cluster.all) groups.quota.limit([]);
    // The servers tell each other that they have memory again.
    await world.pass(2_000);
    await db.put('k', '');
    await expect(db.put('k', '')).rejects.toThrow('writeBytesPerHour');
  }));

test('a write with an idempotency key is refused as definitely as a plain one', () =>
  withTokens(async (world) => {
    const expiring = await world.connect(world.sign('ada', ALL, 1_000));
    const tokenless = await world.connect(
      vi
        .fn()
        .mockReturnValueOnce(world.sign('bob', ALL, 1_000))
        .mockRejectedValue(new Error('offline')),
    );
    await world.pass(20_000);
    for (const [db, code] of [
      [expiring, 'Unauthorized'],
      [tokenless, 'Timeout'],
    ] as const)
      for (const options of [{}, { idempotencyKey: 'k' }])
        await expect(db.put('k', '', options)).rejects.toMatchObject({ code, outcome: 'definite' });
  }));

test('a watch goes on after the function has returned an expired token for a while', () =>
  withTokens(async (world) => {
    let token = world.sign('ada', ALL, 1_000);
    const seen = valuesOf(await world.connect(() => token), 'k');
    await world.pass(8_000);
    await world.admin.put('k', 'meanwhile');
    token = world.sign('ada');
    await world.pass(7_000);
    expect(seen).toEqual(['meanwhile']);
  }));

test('if the token function fails, a call and a new client say so, with its error as the cause', () =>
  withTokens(async (world) => {
    const offline = new Error('the login is offline');
    let isBroken = false;
    const token = () => (isBroken ? Promise.reject(offline) : world.sign('ada', ALL, 3_000));
    const db = await world.connect(token);
    isBroken = true;
    await world.pass(8_000);
    const keyed = db.machine().of('a', { idempotencyKey: 'k' }) as { add(): Promise<void> };
    const calls = [
      db.get('k'),
      db.put('k', 'v'),
      db.machine().remove('b'),
      keyed.add(),
      keyed.add(),
      world.connect(token),
    ];
    for (const result of await Promise.allSettled(calls))
      expect(result).toMatchObject({
        reason: { message: expect.stringContaining(offline.message), cause: { code: 'Unreachable', cause: offline } },
      });
  }));
