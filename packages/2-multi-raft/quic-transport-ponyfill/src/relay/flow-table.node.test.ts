import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { type Flow, FlowTable, type Path } from './flow-table.js';

const INITIAL = Buffer.alloc(1_200, 0xc0);
const packetOf = (connection: number): Buffer => Buffer.concat([Buffer.of(0x40), Buffer.alloc(40, connection)]);
const from = (port: number, hostname = '192.0.2.7'): Path => ({ local: '192.0.2.1', hostname, port });

function setUp(hash: (text: string) => number = crc32) {
  const removed: Flow[] = [];
  const table = new FlowTable({ spareFlowsMax: 2, hash, removed: (flow) => removed.push(flow) });
  const start = (port: number): Flow => table.route(INITIAL, from(port)) as Flow;
  return { table, removed, start };
}

test('only a padded packet with a long header starts a flow (RFC 9000 section 14.1)', () => {
  const { table } = setUp();
  for (const packet of [Buffer.of(), Buffer.of(0x40), INITIAL.subarray(1), Buffer.alloc(1_200, 0x40)])
    expect(table.route(packet, from(1))).toBeUndefined();
  expect(table.route(INITIAL, from(1))?.path).toEqual(from(1));
});

test('a flow follows its connections to another port, but not to another host', () => {
  const { table, start } = setUp();
  const flow = start(1);
  table.route(packetOf(1), from(1));
  expect(table.route(packetOf(1), from(2))).toBe(flow);
  expect(table.route(packetOf(2), from(2))).toBe(flow);
  expect(table.route(packetOf(1), from(3, '192.0.2.8'))).toBeUndefined();
  expect(flow.path).toEqual(from(2));
});

test('two clients keep their flows when a NAT swaps their ports', () => {
  const { table, start } = setUp();
  const flows = [start(1), start(2)];
  for (const id of [1, 2]) table.route(packetOf(id), from(id));
  for (const id of [1, 2]) table.route(packetOf(id), from(3 - id));
  expect(flows.map(({ path }) => path.port)).toEqual([2, 1]);
});

test('a flood evicts only flows without a session, and those return with the same alias', () => {
  const { table, removed, start } = setUp();
  const [held, evicted] = [start(1), start(2)];
  table.hold(held.alias);
  for (let port = 3; port < 103; port++) start(port);
  expect(removed).toHaveLength(99);
  expect(removed).not.toContain(held);
  expect(table.hold(evicted.alias)).toBeUndefined();
  expect(start(2).alias).toBe(evicted.alias);
});

test('a flow ends when its last session has ended, and it was silent between two sweeps', () => {
  const { table, removed, start } = setUp();
  const { alias } = start(1);
  table.route(packetOf(1), from(1));
  for (let session = 0; session < 2; session++) table.hold(alias);
  for (let session = 0; session < 2; session++) {
    table.release(alias);
    table.sweep();
    expect(removed).toEqual([]);
    table.sweep();
  }
  expect(removed).toHaveLength(1);
  expect(table.route(packetOf(1), from(1))).toBeUndefined();
});

test('flows whose hashes collide get different aliases', () => {
  const { start } = setUp((text) => Number(text.at(-1)));
  expect([start(1).alias, start(2).alias]).toEqual(['127.128.0.1', '127.128.0.2']);
});

test('a flow remembers a limited number of connection ids', () => {
  const { table, start } = setUp();
  const flow = start(1);
  for (let id = 0; id < 200; id++) table.route(packetOf(id), from(1));
  expect(table.route(packetOf(0), from(2))).toBeUndefined();
  expect(table.route(packetOf(199), from(2))).toBe(flow);
});

test('when descriptors are short, only flows without a session make room, and not the one that needs it', () => {
  const { table, removed, start } = setUp();
  const held = start(1);
  table.hold(held.alias);
  const [stranger, newest] = [start(2), start(3)];
  expect([table.evict(newest), table.evict(newest)]).toEqual([true, false]);
  expect(removed).toEqual([stranger]);
});
