// The bytes that earlier releases store and send. Never change them: a new version of a format gets a new row.
import {
  ByteWriter,
  type Codec,
  decode,
  encode,
  fromHex,
  toHex,
  utf8Decode,
  utf8Encode,
} from '@flotilla/bytes/internal';
import * as protocol from '@flotilla/protocol/internal';
import {
  decodeRoutingTable,
  EMPTY_ROUTING_TABLE,
  EMPTY_TOPOLOGY,
  encodeRoutingTable,
  SPLIT,
  VSHARD_COUNT,
} from '@flotilla/routing/internal';
import { expect, test } from 'vitest';
import { CHECK_GROUPS, CONFIRM_MOMENT, PAUSE_WRITES } from '../src/backup/moment-requests.js';

function format<T>(write: (value: T) => Uint8Array, read: (bytes: Uint8Array) => T) {
  return (name: string, value: NoInfer<T>, hex: string) => ({ name, value, hex, write: () => write(value), read });
}
const declared = <T>(codec: Codec<T>) =>
  format(
    (value: T) => encode(codec, value),
    (bytes) => decode(codec, bytes),
  );
const wholeCommand = format(protocol.encodeCommand, protocol.decodeCommand);
const command = (operation: protocol.Command['operation'], hex: string) =>
  wholeCommand(operation.kind, { keyspace: 1, operation }, hex);
const answer = (value: protocol.CommandAnswer['answer'], hex: string) =>
  format(protocol.encodeAnswer, protocol.decodeAnswer)(`answer to ${value.kind}`, { revision: 9, answer: value }, hex);
const clusterMap = format(protocol.encodeClusterMap, protocol.decodeClusterMap);
const exportRequest = declared(protocol.EXPORT_REQUEST);
const exportPage = format(protocol.encodeExportPage, protocol.decodeExportPage);
const storedPair = format(
  (pair: protocol.StoredPair) => {
    const writer = new ByteWriter();
    protocol.writeStoredPair(writer, pair);
    return writer.take();
  },
  (bytes) => [...protocol.readStoredPairs(bytes)][0]!,
);
const PAIR = {
  key: Uint8Array.of(7, 8),
  value: Uint8Array.of(9),
  createRevision: 2,
  modRevision: 3,
  version: 1,
  lease: 0,
};
const backupHead = format(
  (value: protocol.BackupHead) => encode(protocol.HEAD, value),
  (bytes) => decode(protocol.HEAD, bytes),
);
const cursor = format(
  (value: protocol.Cursor) => utf8Encode(protocol.encodeCursor(value)),
  (bytes) => protocol.decodeCursor(utf8Decode(bytes), 7),
);

const key = Uint8Array.of(7, 8);
const clusterId = 'cd'.repeat(16);
const map = { nodeId: 3, routing: EMPTY_ROUTING_TABLE, topology: EMPTY_TOPOLOGY, leaders: [{ group: 1, node: 2 }] };
const vshards = Array.from({ length: VSHARD_COUNT }, () => 2);
const head = { clusterId, time: 300, software: '0.3.0', replicationFactor: 3, groups: [1, 2], vshards };
const pair = { key, value: key, createRevision: 2, modRevision: 3, version: 1, lease: 0 };
const lease = { lease: 7, ttlMs: 5_000, remainingMs: 300, keyCount: 1 };

/** `hex` abbreviates long runs of one byte: `[01*1024]`. */
const clientMessage = format(
  (message: protocol.ClientMessage) => {
    const writer = new protocol.ClientFrameWriter();
    if (message.kind === 'read') writer.mergedRead(message.id, message.groups!, message.consistency, message.command);
    else if (message.kind === 'watch') writer.watch(message);
    else if (message.kind === 'watchMore') writer.watchMore(message.id, message.groups);
    else if (message.kind === 'unwatch') writer.unwatch(message.id, message.group);
    return writer.take()!;
  },
  (bytes) => {
    let read!: protocol.ClientMessage;
    protocol.readClientFrame(bytes, (message) => (read = message));
    return read;
  },
);
const starts = [{ group: 2, splits: 1, startRevision: 300 }];
const keyspaces = [{ parent: 1, child: 2, from: 5, to: 300 }];
const watched = { keyspace: 0, range: { key, end: undefined }, prevKv: false, noPut: false, noDelete: false };

const GOLDEN = [
  clientMessage(
    'merged read',
    {
      kind: 'read',
      id: 1,
      group: 0,
      groups: [{ group: 2, splits: 1, revision: 300, isCompacted: true }],
      consistency: 'stale',
      command: key,
    },
    '04010701010201ac020102020708',
  ),
  clientMessage(
    'merged watch',
    { kind: 'watch', id: 1, group: 2, ...watched, startRevision: 0, progress: false, groups: starts },
    '0401040102400000020708010201ac02',
  ),
  clientMessage('further groups of a watch', { kind: 'watchMore', id: 1, groups: starts }, '04010801010201ac02'),
  clientMessage('end of one group of a watch', { kind: 'unwatch', id: 1, group: 2 }, '0401250102'),
  answer(
    { kind: 'range', kvs: [], count: 0, more: false, outcomes: [{ state: 'empty', value: 300 }] },
    '130101ac020509000000',
  ),
  declared(SPLIT)('split between keyspaces', { child: 2, vshards: [], keyspaces: { from: 5, to: 300 } }, '020005ac02'),
  backupHead(
    'head of a backup with moves',
    { ...head, keyspaces },
    'cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdac0205302e332e30030201028008[02*1024]01010205ac02',
  ),
  format(encodeRoutingTable, decodeRoutingTable)(
    'routing table with moves',
    {
      ...EMPTY_ROUTING_TABLE,
      groups: new Map([[2, { group: 2, incarnation: 1, confIndex: 0, voters: [1], learners: [] }]]),
      keyspaces,
    },
    '0200010201000101008008[00*1024]01010205ac02',
  ),
  format(
    (value: protocol.Cursor) => utf8Encode(protocol.encodeShortCursor(value)),
    (bytes) => protocol.decodeCursor(utf8Decode(bytes), 7),
  )(
    'short cursor',
    { scope: 7, positions: [5, 5, 5, 3].map((revision, at) => ({ group: at + 1, revision })), after: undefined },
    '416763414141414567444b63334f44493541',
  ),
  command({ kind: 'compact', revision: 300 }, '010401ac02'),
  command({ kind: 'leaseGrant', lease: 7, ttlMs: 5_000 }, '020601078827'),
  command({ kind: 'leaseGrant', lease: 7, ttlMs: 5_001, isExact: true }, '030c01078927'),
  command({ ...protocol.deleteRangeOperation(protocol.ALL_KEYS), sparesReserved: true }, '0402010601000100'),
  wholeCommand(
    'checkpoint of keys',
    {
      time: { term: 2, timeMs: 9, keyTimeMs: 10 },
      keyspace: 1,
      operation: { kind: 'keyCheckpoint', keys: [key], origins: [{ node: 3, wallClockMs: 300 }] },
    },
    '044302090a1801010207080103ac02',
  ),
  wholeCommand(
    'put at a full quota',
    {
      fullQuota: { quota: 'data', used: 9, limit: 8, node: 3, lockBytes: 2, recordBytes: 1 },
      keyspace: 1,
      operation: protocol.putOperation(key, key),
    },
    '04440464617461090803020101010000020708020708',
  ),
  command({ kind: 'leaseRevoke', lease: 7 }, '02070107'),
  command({ kind: 'leaseExpire', leases: [{ keyspace: 2, lease: 7 }] }, '020801010207'),
  command({ kind: 'leaseKeepAlive', leases: [7, 8] }, '020901020708'),
  command({ kind: 'leaseList', lease: 7 }, '020a0107'),
  command(
    { kind: 'leaseCheckpoint', term: 2, timeMs: 9, leases: [{ keyspace: 3, lease: 7, deadline: 300 }] },
    '030b010209010307ac02',
  ),
  command({ kind: 'call', key: Uint8Array.of(7), body: Uint8Array.of(8) }, '030d0101070108'),
  command({ kind: 'call', key: Uint8Array.of(7), body: Uint8Array.of(8), effect: 'grows' }, '04140101070108'),
  command({ kind: 'call', key: Uint8Array.of(7), body: Uint8Array.of(8), effect: 'frees' }, '04150101070108'),
  command({ kind: 'query', key: Uint8Array.of(7), body: Uint8Array.of(8) }, '030e0101070108'),
  command(
    { kind: 'number', action: 'max', key, operand: Uint8Array.of(49), isBigInt: true, ttlMs: 9 },
    '0310010509020207080131',
  ),
  command({ ...protocol.rangeOperation({ key, end: undefined }), withTtl: true }, '030f0100020708'),
  command(
    {
      kind: 'txn',
      compares: [{ key, end: undefined, target: 'value', relation: 'atMost', operand: key, isNumeric: true }],
      success: [],
      failure: [],
    },
    '030301010d060207080207080000',
  ),
  wholeCommand(
    'guarded put with a time to live',
    {
      time: { term: 2, timeMs: 9 },
      guard: { lease: 7, needsKey: true },
      keyspace: 1,
      operation: protocol.putOperation(key, key, { ttlMs: 5, keepTtl: true }),
    },
    '0340020941070101010c0500020708020708',
  ),
  wholeCommand(
    'put that needs its key',
    { keyspace: 1, operation: { ...protocol.putOperation(key, key, { keepTtl: true }), needsKey: true } },
    '0c01014800020708020708',
  ),
  wholeCommand(
    'put that marks a copy',
    {
      keyspace: 0,
      operation: { ...protocol.putOperation(key, key), isOfMachine: true, keepsMarks: true, marksCopy: true },
    },
    '0c0100b000020708020708',
  ),
  wholeCommand(
    'keyspaceCreate',
    { keyspace: protocol.namedKeyspace(2, 1), operation: { kind: 'keyspaceCreate' } },
    '03118280c080808004',
  ),
  command({ kind: 'keyspaceDrop' }, '031201'),
  answer({ kind: 'number', value: Uint8Array.of(49), isBigInt: true }, '1009013101'),
  answer(
    { kind: 'range', more: false, count: 2, kvs: [{ ...pair, ttlMs: 0 }, pair] },
    '0f0900020202070802070802030100020708020708020301000100',
  ),
  answer({ kind: 'keyspaceCreate', created: true }, '110901'),
  answer({ kind: 'keyspaceDrop', deleted: 2, more: true }, '12090201'),
  answer({ kind: 'call', result: Uint8Array.of(8) }, '0d090108'),
  answer({ kind: 'query', result: Uint8Array.of(8) }, '0e090108'),
  answer({ kind: 'compact' }, '0409'),
  answer({ kind: 'leaseGrant', ttlMs: 5_000 }, '06098827'),
  answer({ kind: 'leaseRevoke', deleted: 2 }, '070902'),
  answer({ kind: 'leaseExpire', deleted: 2 }, '080902'),
  answer({ kind: 'leaseKeepAlive', ttlMs: [5_000, 0] }, '090902882700'),
  answer({ kind: 'leaseList', more: true, leases: [lease], keys: [key] }, '0a090101078827ac020101020708'),
  clusterMap(
    'cluster map',
    { ...map, clusterId },
    '010320636463646364636463646364636463646364636463646364636463646364636485080100008008[00*1024]0401000000' +
      '010102',
  ),
  clusterMap(
    'cluster map without an id',
    { ...map, clusterId: undefined },
    '01030085080100008008[00*1024]0401000000010102',
  ),
  clusterMap(
    'cluster map with generations',
    { ...map, clusterId: undefined, generations: [{ group: 1, generation: 300 }] },
    '02030085080100008008[00*1024]04010000000101020101ac02',
  ),
  format(protocol.encodeGreeting, protocol.decodeGreeting)(
    'greeting',
    { relays: true, map: Uint8Array.of(7, 8) },
    '010708',
  ),
  exportRequest('export request', { group: 2, revision: 9, from: key, stale: true, splits: 3 }, '02090207080103'),
  exportPage('export page', { revision: 9, next: key, pairs: Uint8Array.of(1, 2, 3) }, '09020708010203'),
  storedPair('stored pair', PAIR, '020708020301000109'),
  storedPair('stored pair that expires', { ...PAIR, expiresAt: 300 }, '00ac02020708020301000109'),
  cursor(
    'cursor of a scan',
    { scope: 7, positions: [{ group: 2, revision: 9 }], after: key },
    '415163414141414241676b42416763494d4c77583341',
  ),
  cursor('cursor of a watch', { scope: 7, positions: [], after: undefined }, '415163414141414141416936644655'),
  declared(protocol.GROUP_END)('end of an exact group', 'exact', '01'),
  declared(protocol.GROUP_END)('end of a stale group', 'stale', '02'),
  declared(protocol.GROUP_END)('end of a group from older servers', 'older-servers', '03'),
  declared(protocol.GROUP_END)('end of a group without a moment', 'no-moment', '04'),
  declared(CHECK_GROUPS.question)('check for a backup', [{ group: 2, splits: 3 }], '010203'),
  declared(PAUSE_WRITES.question)('hold', { id: 7, limitMs: 300, groups: [{ group: 2, splits: 3 }] }, '07ac02010203'),
  declared(CONFIRM_MOMENT.question)('moment', { id: 7, groups: [{ group: 2, revision: 9, splits: 3 }] }, '0701020903'),
  backupHead('head of a backup', head, '[cd*16]ac0205302e332e30030201028008[02*1024]'),
];

const expand = (hex: string): string =>
  hex.replaceAll(/\[(..)\*(\d+)\]/g, (_, byte: string, count: string) => byte.repeat(Number(count)));

test.each(GOLDEN)('$name is written and read as in earlier releases', ({ value, hex, write, read }) => {
  expect(toHex(write())).toBe(expand(hex));
  expect(read(fromHex(expand(hex)))).toEqual(value);
});

test('the scope of a cursor is computed as in earlier releases', () => {
  expect([protocol.cursorScope(1, key, undefined), protocol.cursorScope(1, key, key)]).toEqual([736140745, 883034174]);
});

test('the preamble and the blocks of a backup are written as in earlier releases', () => {
  const writer = new protocol.BackupWriter();
  const blocks = [writer.head(head).subarray(0, 21), writer.group(1, 300), writer.groupEnd(), writer.end()];
  expect(blocks.map(toHex)).toEqual([
    '464c4f544241434b020000001f38d2be011e040000',
    '020300000001ac023355c77b',
    '040000000031f533b3',
    '05000000002ab23fa4',
  ]);
});
