import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaError, incompatibleVersion, timedOut } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { DEFAULT_CLIENT_LIMITS } from '../client-options.js';
import { KeyValuePair } from '../data/key-value-pair.js';
import { exportLines } from './export-lines.js';
import { importLines } from './import-lines.js';
import type { KeyStore, LinesContext } from './lines-api.js';

const line = (key: string, value: unknown = ''): string => `${JSON.stringify({ key, value })}\n`;
const lines = (count: number): string[] => Array.from({ length: count }, (_, at) => line(`k${at + 1}`));

/** No index waits for a build. */
const scan = (): never[] => [];

function leaseCallsWith(calls: object): LinesContext['leaseCalls'] {
  let id = 0;
  return { newId: () => ++id, groupOf: () => 1, txn: () => Promise.resolve(), ...calls } as never;
}

/** A store whose writes overtake each other, and fail for the key `bad`. An import sends it 4 at a time. */
function fakeStore(): LinesContext & { readonly data: Map<string, string> } {
  const data = new Map<string, string>();
  let writes = 0;
  const store: KeyStore = {
    put: async (keyBytes, value) => {
      for (let turns = 20 - (writes++ % 4) * 5; turns > 0; turns--) await Promise.resolve();
      const key = utf8Decode(keyBytes as Uint8Array);
      if (key === 'bad') throw timedOut('put', 10, { outcome: 'unknown' });
      data.set(key, typeof value === 'string' ? value : utf8Decode(value as Uint8Array));
      return { group: 1, revision: writes } as never;
    },
    delete: () => Promise.reject(new Error('no line takes a write back')),
    // As a released server does.
    async *scan(_, options) {
      if (options?.withTtl === true) await Promise.reject(incompatibleVersion('2', '3', 'too new'));
      for (const [key, value] of options?.keysOnly === true ? [] : data) {
        const revisions = { createRevision: 1, modRevision: 1, version: 1, lease: 0 };
        yield new KeyValuePair({ key: utf8Encode(key), value: utf8Encode(value), ...revisions });
      }
    },
  };
  const limits = { ...DEFAULT_CLIENT_LIMITS, pendingRequestsMax: 8 };
  return {
    data,
    store,
    leaseCalls: leaseCallsWith({ txn: () => Promise.reject(new Error('no line needs a hold')) }),
    limits,
    named: undefined,
    runtime: new VirtualWorld({ seed: 1 }).createRuntime(),
  };
}

test('the last line for a key wins, although writes overtake each other', async () => {
  const context = fakeStore();
  const source = Array.from({ length: 50 }, (_, at) => line(`k${at % 3}`, at)).join('');
  expect(await importLines(context, source, {})).toEqual({ imported: 50, expired: 0, leased: 0 });
  expect(Object.fromEntries(context.data)).toEqual({ k0: '48', k1: '49', k2: '47' });
});

test('a small instance with a late timer needs no hold, since the timer does not overtake its head', async () => {
  const context = fakeStore();
  const keys = ['_machine/{a}', '_machine/{a}/timer/00zzzzzzzzz-1'];
  await importLines(context, keys.map((key) => line(key)).join(''), {});
  expect([...context.data.keys()]).toEqual(keys);
});

test.each(['QuotaExceeded', 'PermissionDenied'] as const)(
  'an import whose hold gets %s writes nothing',
  async (code) => {
    const txn = () => Promise.reject(new FlotillaError(code, { message: 'refused', details: {} as never }));
    const context = { ...fakeStore(), leaseCalls: leaseCallsWith({ txn }) };
    await expect(importLines(context, line('_machine/{a}/part/1/0'), {})).rejects.toMatchObject({
      code,
      outcome: 'definite',
    });
    expect(context.data.size).toBe(0);
  },
);

test('the holds of a group are renewed in one request', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const leases = { keepAlive: vi.fn(), revoke: vi.fn(), txn: vi.fn().mockResolvedValue({}) };
  async function* source(): AsyncGenerator<string> {
    yield ['a', 'b'].map((key) => line(`_machine/{${key}}/part/1/0`)).join('');
    await delay(runtime, 30_000);
  }
  const context = { ...fakeStore(), runtime, leaseCalls: leaseCallsWith(leases) };
  await world.settle(importLines(context, source(), {}));
  expect(leases.keepAlive.mock.calls.map(([, ids]) => ids)).toEqual([[1, 2]]);
});

test('the end of holds leaves most of the requests of the client free', async () => {
  const running: number[] = [];
  let count = 0;
  const revoke = async (): Promise<void> => {
    await Promise.resolve(running.push(++count));
    count--;
  };
  await importLines(
    { ...fakeStore(), leaseCalls: leaseCallsWith({ revoke }) },
    ['a', 'b', 'c'].map((key) => line(`_machine/{${key}}/part/1/0`)),
    {},
  );
  expect(running).toEqual([1, 1, 1]);
});

test('holds, their lines and their end wait for a client that is busy', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const overloaded = new FlotillaError('Overloaded', { message: '', details: {} as never });
  const [txn, put, revoke] = [1, 2, 3].map(() => vi.fn().mockResolvedValue({}).mockRejectedValueOnce(overloaded));
  const parts = {
    runtime: world.createRuntime(),
    store: { put, scan } as never,
    leaseCalls: leaseCallsWith({ txn, revoke }),
  };
  const counts = await world.settle(importLines({ ...fakeStore(), ...parts }, line('_machine/{a}/part/1/0'), {}));
  expect(counts).toEqual({ imported: 1, expired: 0, leased: 0 });
  for (const request of [txn, put, revoke]) expect(request).toHaveBeenCalledTimes(2);
});

test('a line that waits for a busy client keeps its time of expiry, and a skipped one waits too', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const overloaded = new FlotillaError('Overloaded', { message: '', details: {} as never });
  const endMs = runtime.wallClock() + 60_000;
  const ends: number[] = [];
  const put = async (_key: unknown, _value: unknown, { ttlMs }: { ttlMs?: number }) => {
    if (ttlMs === undefined) return { revision: 1 };
    if (runtime.wallClock() < endMs - 50_000) throw overloaded;
    return { revision: ends.push(await Promise.resolve(runtime.wallClock() + ttlMs)) };
  };
  const remove = vi.fn().mockResolvedValue({ deleted: 1 }).mockRejectedValueOnce(overloaded);
  const expiring = (ms: number): string => `{"key":"a","value":"","expiresAt":"${new Date(ms).toISOString()}"}\n`;
  const context = {
    ...fakeStore(),
    runtime,
    limits: { ...DEFAULT_CLIENT_LIMITS, pendingRequestsMax: 1 },
    store: { put, delete: remove, scan } as never,
    leaseCalls: leaseCallsWith({ revoke: vi.fn() }),
  };
  const source = [line('_machine/{a}/part/1/0'), expiring(endMs), expiring(endMs - 120_000)];
  expect(await world.settle(importLines(context, source, {}))).toEqual({ imported: 2, expired: 1, leased: 0 });
  expect(ends).toEqual([endMs]);
  expect(remove).toHaveBeenCalledTimes(2);
});

test('a line waits only for a limit that recovers soon, and the end of its hold does not wait for ever', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const refusal = (retryAfterMs: number) =>
    new FlotillaError('Overloaded', { message: '', details: { resource: 'a rate', limit: 1, retryAfterMs } });
  const put = vi.fn().mockRejectedValue(refusal(12_000)).mockRejectedValueOnce(refusal(500));
  const leaseCalls = leaseCallsWith({ revoke: vi.fn().mockRejectedValue(refusal(500)), keepAlive: vi.fn() });
  const context = { ...fakeStore(), runtime: world.createRuntime(), store: { put, scan } as never, leaseCalls };
  const imported = importLines(context, line('_machine/{a}/part/1/0'), {});
  await expect(world.settle(imported, { deadlineMs: 30_000 })).rejects.toMatchObject({ code: 'Overloaded' });
  expect(put).toHaveBeenCalledTimes(2);
});

test('neither lines nor the end of holds keep a renewal from the only request of a client', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const sent: string[] = [];
  let isBusy = false;
  const request = (kind: string) => async () => {
    if (isBusy) throw new FlotillaError('Overloaded', { message: '', details: {} as never });
    isBusy = true;
    sent.push(kind);
    await delay(runtime, 777);
    isBusy = false;
    return {};
  };
  const context = {
    ...fakeStore(),
    runtime,
    limits: { ...DEFAULT_CLIENT_LIMITS, pendingRequestsMax: 1 },
    store: { put: request('write'), scan } as never,
    leaseCalls: leaseCallsWith({ txn: request('write'), keepAlive: request('renew'), revoke: request('revoke') }),
  };
  const source = Array.from({ length: 30 }, (_, at) => line(`_machine/{${at}}/part/1/0`));
  await world.settle(importLines(context, source, {}), { deadlineMs: 120_000 });
  const runs = sent.filter((kind, at) => kind !== sent[at - 1]);
  expect(runs).toEqual(['write', 'renew', 'write', 'renew', 'write', 'revoke', 'renew', 'revoke']);
});

test('a stream is read no more than two batches ahead of the writes', async () => {
  const context = fakeStore();
  function* source(): Generator<string> {
    for (let at = 0; at < 100; at++) {
      expect(at - context.data.size).toBeLessThanOrEqual(8);
      yield line(`k${at}`);
    }
  }
  expect(await importLines(context, source(), {})).toMatchObject({ imported: 100 });
});

test('with a bad line, nothing of a file is written, and all before it of a stream', async () => {
  const context = fakeStore();
  const text = [...lines(10), 'oops\n', line('after')].join('');
  await expect(importLines(context, text, {})).rejects.toMatchObject({
    message: expect.stringMatching(/line 11: .*Nothing was imported$/) as unknown,
    outcome: 'definite',
  });
  expect(context.data.size).toBe(0);
  await expect(importLines(context, [text].values(), {})).rejects.toMatchObject({
    message: expect.stringMatching(/line 11: .*including line 10 was imported \(10 keys\)/) as unknown,
    details: { imported: 10 },
    outcome: 'unknown',
  });
  expect(context.data.size).toBe(10);
});

test('a failed write ends the import, and the error names the lines that are in doubt', async () => {
  const context = fakeStore();
  const text = lines(30).with(5, line('bad')).join('');
  await expect(importLines(context, text, {})).rejects.toThrow(
    /^Timeout: line 6: .*including line 4 was imported \(4 keys\)\. From line 5 to line 8, some keys may/,
  );
  expect(context.data.size).toBe(7);
});

test('the lines of a silent stream are written at once, and a signal ends the wait', async () => {
  async function* source(): AsyncGenerator<string> {
    yield line('a');
    await new Promise(() => undefined);
  }
  const controller = new AbortController();
  const options = { signal: controller.signal, onProgress: () => controller.abort() };
  await expect(importLines(fakeStore(), source(), options)).rejects.toMatchObject({
    code: 'Aborted',
    details: { imported: 1 },
  });
});

test('an import into one keyspace refuses a line that names a keyspace', async () => {
  const source = '{"keyspace":"orders","key":"a","value":1}';
  await expect(importLines(fakeStore(), source, {})).rejects.toThrow('line 1: the line names the keyspace "orders"');
});

test('servers that know neither expiry nor named keyspaces can be exported', async () => {
  const [from, to] = [fakeStore(), fakeStore()];
  from.data.set('a', '1').set('b', '2');
  const named = { open: () => from.store, list: () => Promise.reject(incompatibleVersion('2', '3', 'too new')) };
  await importLines(to, exportLines({ ...from, named }, { prefix: '' }, { allKeyspaces: true }), {});
  expect(to.data).toEqual(from.data);
});

const A = { key: 'YQ==', value: 'MQ==' };
const B = { key: 'Yg==', mod_revision: 2 };
const etcd = (answer: object): string => JSON.stringify({ header: { revision: 9 }, ...answer });

test.each([
  [etcd({ kvs: [A], more: true, count: '3008' }), 'incomplete: it has 1 of 3008 keys'],
  [etcd({ kvs: [A], more: true, count: 9 }) + etcd({ kvs: [A], count: 1 }), 'incomplete: it has 1 of 9 keys'],
  [etcd({ count: 7 }), 'incomplete: it has 0 of 7 keys'],
  [etcd({ kvs: [B, B], count: 2 }), 'without --keys-only'],
  [JSON.stringify([B]), 'without --keys-only'],
  ['{"kvs":[{"key":"user","value":"","modRevision":2}]}', 'a page of a range'],
  ['[{"key":"a","flags":0,"value":"MQ=="}]', 'valueBase64: .value'],
  [new Uint8Array(16), 'a snapshot of etcd'],
])('input that would lose data is refused with the cause (%#)', async (source, cause) => {
  const context = fakeStore();
  await expect(importLines(context, source, {})).rejects.toThrow(cause);
  expect(context.data.size).toBe(0);
  await expect(importLines(context, [source].values(), {})).rejects.toThrow(cause);
  expect(context.data.has('b')).toBe(false);
});

test('a dump of etcd may come in pages, and begin with empty values', async () => {
  const context = fakeStore();
  await importLines(context, etcd({ kvs: [B], more: true, count: 2 }) + etcd({ kvs: [A], count: 1 }), {});
  expect(Object.fromEntries(context.data)).toEqual({ a: '1', b: '' });
});
