import { describe, expect, test } from 'vitest';
import { compare, op } from '../index.js';
import { FakeCluster } from '../../test/fake-cluster.js';

type Method = (...args: readonly unknown[]) => unknown;

/** The client as JavaScript sees it. */
interface Untyped extends Record<'put' | 'get' | 'delete' | 'range' | 'scan' | 'watch' | 'compact', Method> {
  txn(...args: readonly unknown[]): { do(...args: readonly unknown[]): { commit: Method } };
  readonly admin: { readonly nodeStatus: Method; readonly members: Record<'list' | 'remove' | 'pin', Method> };
}

/** Calls with the argument that the error must name. */
const CALLS: readonly (readonly [string, (client: Untyped) => unknown])[] = [
  ['consistency', (client) => client.get('k', { consistency: 'serializable' })],
  ['consistency', (client) => client.range('k', { consistency: 'x' })],
  ['consistency', (client) => client.scan('k', { consistency: 'x' })],
  ['key', (client) => client.get(5)],
  ['key', (client) => client.put(undefined, 'v')],
  ['value', (client) => client.put('k', 5)],
  ['value', (client) => client.put('k', Uint16Array.of(258))],
  ['value', (client) => client.put('k', '\ud800')],
  ['options', (client) => client.put('k', 'v', 'fast')],
  ['prevKv', (client) => client.put('k', 'v', { prevKv: 'yes' })],
  ['lease', (client) => client.put('k', 'v', { lease: -1 })],
  ['timeoutMs', (client) => client.put('k', 'v', { timeoutMs: '5' })],
  ['signal', (client) => client.put('k', 'v', { signal: 5 })],
  ['keyspace', (client) => client.get('k', { keyspace: '1' })],
  ['selector', (client) => client.delete({})],
  ['selector', (client) => client.delete(null)],
  ['prefix', (client) => client.range({ prefix: 7 })],
  ['limit', (client) => client.range('k', { limit: 0 })],
  ['sortOrder', (client) => client.range('k', { sortOrder: 'up' })],
  ['sortTarget', (client) => client.range('k', { sortTarget: 'age' })],
  ['cursor', (client) => client.scan('k', { cursor: 5 })],
  ['bufferedPairsMax', (client) => client.scan('k', { bufferedPairsMax: 0.5 })],
  ['filters', (client) => client.watch('k', { filters: ['create'] })],
  ['startRevision', (client) => client.watch('k', { startRevision: -1 })],
  ['txn', (client) => client.txn(null)],
  ['success', (client) => client.txn({ success: 'put' })],
  ['operation', (client) => client.txn({ success: [{ kind: 'increment' }] })],
  ['operation', (client) => client.txn().do('put').commit()],
  ['target', (client) => client.txn({ compares: [{ key: 'k', relation: '=', operand: 1 }], success: [op.get('k')] })],
  ['relation', (client) => client.txn({ compares: [{ key: 'k', target: 'mod', relation: '==', operand: 1 }] })],
  ['operand', (client) => client.txn({ compares: [{ key: 'k', target: 'mod', relation: '=', operand: '1' }] })],
  ['operand', (client) => client.txn({ compares: [{ key: 'k', target: 'value', relation: '=', operand: NaN }] })],
  ['value', () => op.put('k', 5 as never)],
  ['limit', () => op.get('k', { limit: -1 })],
  ['relation', () => compare('k', 'mod', '==' as never, 1)],
  ['revision', (client) => client.compact({ group: 1 })],
  ['target', (client) => client.compact(7)],
  ['endpoint', (client) => client.admin.nodeStatus(7)],
  ['node', (client) => client.admin.members.remove('n1')],
  ['change', (client) => client.admin.members.pin(1)],
  ['timeoutMs', (client) => client.admin.members.list({ timeoutMs: -1 })],
];

describe('argument checks', () => {
  test('the error names the argument, the rule and the value; nothing is sent', async () => {
    const cluster = await FakeCluster.start();
    const client = await cluster.connect();
    for (const [argument, call] of CALLS) {
      const error = await cluster.failure(
        Promise.resolve().then(() => call(client as unknown as Untyped) as Promise<unknown>),
      );
      expect(error, call.toString()).toMatchObject({
        code: 'InvalidArgument',
        outcome: 'definite',
        details: { argument },
      });
      expect(error.message, call.toString()).toMatch(/must .+, got /);
    }
    expect(cluster.received('propose') + cluster.received('read') + cluster.received('watch')).toBe(0);
    await cluster.settle(client.close());
  });

  test('a view into a larger buffer is accepted', async () => {
    const cluster = await FakeCluster.start();
    const client = await cluster.connect();
    await cluster.settle(client.put('k', Uint8Array.of(1, 2).subarray(1)));
    expect((await cluster.settle(client.get('k')))?.value).toEqual(Uint8Array.of(2));
  });

  test('an invalid option of connect is named in the error', async () => {
    const cluster = await FakeCluster.start();
    const bad: readonly (readonly [string, object])[] = [
      ['endpoints', { endpoints: 'mem://n1:1' }],
      ['endpoints', { endpoints: [] }],
      ['transports', { transports: [] }],
      ['runtime', { runtime: 1 }],
      ['sessions', { sessions: true }],
      ['requestTimeoutMs', { requestTimeoutMs: 0 }],
      ['limits.watchesMax', { limits: { watchesMax: 0 } }],
      ['limits.watches', { limits: { watches: 1 } }],
    ];
    for (const [key, options] of bad) {
      expect(await cluster.failure(cluster.connecting(options))).toMatchObject({
        code: 'InvalidConfig',
        details: { key },
      });
    }
  });
});
