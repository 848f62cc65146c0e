// The bytes that earlier releases store and send. Never change them: a new version of a format gets a new row.
import { type Codec, decode, encode, fromHex, toHex } from '@flotilla/bytes/internal';
import { EMPTY_ROUTING_TABLE, EMPTY_TOPOLOGY, initialRoutingTable } from '@flotilla/routing/internal';
import type { Catalog } from '@flotilla/storage';
import { expect, test } from 'vitest';
import { FORWARDED_JOIN, JOIN } from '../src/control-plane/bootstrap/join-request.js';
import { NodeCatalog } from '../src/control-plane/bootstrap/node-catalog.js';
import { SESSION_GENERATIONS } from '../src/control-plane/leaders/known-generations.js';
import { QUOTA_REPORT } from '../src/control-plane/members/full-members.js';
import { type AccessChange, EMPTY_ACCESS } from '../src/control-plane/metadata/access-state.js';
import { DroppedSubjects } from '../src/control-plane/metadata/dropped-subjects.js';
import type { TopologyChange } from '../src/control-plane/metadata/cluster-change.js';
import { decodeMetadataEntry, encodeMetadataEntry } from '../src/control-plane/metadata/metadata-entry.js';
import { decodeMetadataResult, encodeMetadataResult } from '../src/control-plane/metadata/metadata-result.js';
import {
  decodeMetadataState,
  EMPTY_METADATA,
  encodeMetadataState,
} from '../src/control-plane/metadata/metadata-state.js';
import { pageRequestKind } from '../src/control-plane/node/page-requests.js';
import { CALL_GROUP } from '../src/control-plane/node/vshard-requests.js';
import { NODE_LOAD, FULL_NODE_LOAD } from '../src/control-plane/rebalancer/node-load.js';
import { REBALANCE } from '../src/control-plane/rebalancer/sweep-report.js';
import { VSHARD_SIZES } from '../src/control-plane/rebalancer/vshard-sizes.js';
import { REPLICA_SURVEY } from '../src/control-plane/repair/replica-survey.js';
import { SNAPSHOT_FOR_REBUILD } from '../src/host/healing/peer-snapshots.js';
import { decodeResultErasure, encodeResultErasure } from '../src/host/session/result-erasure.js';
import {
  decodeNextGeneration,
  encodeNextGeneration,
  type NextGeneration,
} from '../src/host/session/session-generations.js';
import { decodeSplitCommand, encodeSplitCommand } from '../src/host/split/split-command.js';
import { PROPOSE_TO_GROUP } from '../src/standalone/leader-requests.js';
import { EXCHANGE_ROSTERS } from '../src/standalone/member-probe.js';
import { CHANGE_MEMBERS } from '../src/standalone/member-steps.js';
import { LIST_REPLICAS } from '../src/standalone/peer-replicas.js';
import * as requests from '../src/control-plane/control/member-requests.js';

function format<T>(write: (value: T) => Uint8Array, read: (bytes: Uint8Array) => T | undefined) {
  return (name: string, value: NoInfer<T>, hex: string) => ({ name, value, hex, write: () => write(value), read });
}
function message<T>(name: string, codec: Codec<T>, value: NoInfer<T>, hex: string) {
  return { name, value, hex, write: () => encode(codec, value), read: (bytes: Uint8Array) => decode(codec, bytes) };
}
const entry = format(encodeMetadataEntry, decodeMetadataEntry);
const state = format(encodeMetadataState, decodeMetadataState);
const result = format(encodeMetadataResult, decodeMetadataResult);
const splitCommand = format(encodeSplitCommand, decodeSplitCommand);
const access = (change: AccessChange, hex: string) => entry(`access: ${change.kind}`, { kind: 'access', change }, hex);
const nodeChange = (change: TopologyChange, hex: string) => entry(change.kind, { kind: 'topology', change }, hex);

const clusterId = 'cd'.repeat(16);
const incarnation = '0123456789abcdef';
const pin = 'ab'.repeat(32);
const spiffeId = 'spiffe://a/b';
const spiffeHex = '0c7370696666653a2f2f612f62';
const roster = { founders: [1, 2], hasSessions: true, index: 5, addresses: new Map([[3, 'a']]), removed: [1] };
const bytes = Uint8Array.of(7, 8);
const versions = { min: 1, max: 2 };
const request = { id: 4, name: 'n', incarnation, voter: true, versions, addresses: ['mem://a:1'], spkiPins: [] };
const join = { node: { ...request, name: undefined }, learnerOf: [5] };
const members = { voters: [2, 3], learners: [4] };
const membership = { group: 1, incarnation: 5, confIndex: 300, ...members };
const plan = { topologyVersion: 6, routingVersion: 7, targets: [{ group: 1, ...members }] };
const repairs = (['replica', 'parent', 'none'] as const).map((source) => {
  return { group: 1, node: 2, learners: [3], source, index: 8, term: 9 };
});
const split = { child: 3, vshards: [0, 1023] };
const routing = initialRoutingTable({ nodes: [1], dataGroups: 1, replicationFactor: 1 });
const counters = { index: 9, replicationFactor: 3, epoch: 4, epochTerm: 5 };
const founded = { ...EMPTY_METADATA, ...counters, clusterId, routing, targets: routing.groups };
const groups = [{ group: 2, writes: 3, reads: 4, bytes: 5, canFork: true, isShortOfMemory: false }];
const load = { node: 7, labels: ['zone=a'], hears: [1], cpu: 0.5, groups, requests: [6], splitsOnDisk: true };
const healthy = { stopped: [], freezes: 0, cannotWrite: false };
const withoutCopies = {
  otherDiskBytes: 0,
  receivedBytes: new Map(),
  preparedBytes: new Map(),
  restoring: [],
  copyErrors: [],
  unsteady: [],
};
const memory = { quotas: [{ quota: 'q', used: 5, limit: 9 }], replicas: new Map([[2, new Map([['q', 4]])]]) };
const log = { term: 9, lastTerm: 8, lastIndex: 300, commitIndex: 7, appliedIndex: 6 };
const replica = { group: 1, node: 2, ...log, voters: [2, 3], votersOutgoing: [4], released: [5] };
const tables = { topology: EMPTY_TOPOLOGY, routing: EMPTY_ROUTING_TABLE };

/** `hex` abbreviates long runs of one byte: `[01*1024]`. */
const GOLDEN = [
  format(({ from, to }: NextGeneration) => encodeNextGeneration(from, to), decodeNextGeneration)(
    'next generation of sessions',
    { kind: 'next', from: 5, to: 300 },
    '8205ac02',
  ),
  format(encodeResultErasure, decodeResultErasure)(
    'erasure of results',
    [{ clientId: new Uint8Array(16).fill(7), vshard: 2, sequence: 300 }],
    `8401${'07'.repeat(16)}02ac02`,
  ),
  message('generations of sessions', SESSION_GENERATIONS.question, [{ group: 2, generation: 300 }], '0102ac02'),
  nodeChange(
    { kind: 'admit', request, learnerOf: [5] },
    '01010104016e0123456789abcdef010100020001096d656d3a2f2f613a31000105',
  ),
  nodeChange({ kind: 'activate', node: 4, incarnation }, '010102040123456789abcdef'),
  nodeChange({ kind: 'reserve', node: 4 }, '01010304'),
  nodeChange({ kind: 'drain', node: 4, replacement: 5, reachable: [1, 2] }, '0101040405020102'),
  nodeChange({ kind: 'decommission', node: 4 }, '01010504'),
  nodeChange({ kind: 'pin', node: 4, add: [pin], remove: [] }, '0101060401[ab*32]00'),
  entry('move-vshard', { kind: 'routing', change: { kind: 'move-vshard', vshard: 1023, group: 2 } }, '010201ff0702'),
  entry('membership', { kind: 'membership', membership }, '01030105ac020202030104'),
  entry(
    'found',
    { kind: 'found', clusterId, replicationFactor: 3, ...tables },
    '0104[cd*16]03040100000085080100008008[00*1024]',
  ),
  entry('epoch-bump', { kind: 'epoch-bump', node: 4 }, '010504'),
  entry('level', { kind: 'level', level: 2, nodes: 3 }, '0103808080808080800802030000'),
  entry('batch', { kind: 'batch', changes: [{ kind: 'membership', membership }] }, '010601030105ac020202030104'),
  entry('user', { kind: 'user', command: bytes }, '0107020708'),
  entry(
    'departure',
    { kind: 'departure', node: 4, topologyVersion: 6, targets: plan.targets },
    '0208040601010202030104',
  ),
  entry('placement', { kind: 'placement', ...plan, kept: 5 }, '020906070101020203010405'),
  entry('split-begin', { kind: 'split-begin', parent: 1, vshards: [0, 1023] }, '020a010200ff07'),
  entry('split-route', { kind: 'split-route', child: 3 }, '020b03'),
  entry('split-end', { kind: 'split-end', child: 3 }, '020c03'),
  entry(
    'replication-factor',
    { kind: 'replication-factor', replicationFactor: 2, ...plan },
    '030d02060701010202030104',
  ),
  entry(
    'repair-begin',
    { kind: 'repair-begin', ...plan, lostNodes: [4, 5], repairs },
    '030e06070101020203010402040503010201030008090102010301080901020103020809',
  ),
  entry('repair-end', { kind: 'repair-end', group: 1, index: 8 }, '030f0108'),
  entry(
    'admit-empty',
    { kind: 'admit-empty', request },
    '031004016e0123456789abcdef010100020001096d656d3a2f2f613a3100',
  ),
  result('result of an entry', { node: 300, value: bytes }, '00ac020708'),
  state('empty state', EMPTY_METADATA, '010000000000040100000085080100008008[00*1025]'),
  state(
    'state of version 1',
    founded,
    '010901[cd*16]030405040100000091080101020000000101000100000101008008[01*1024]0200000101000100010100',
  ),
  state(
    'state of version 2',
    { ...founded, level: 2, splits: [{ parent: 1, ...split }] },
    '020901[cd*16]030405040100000091080101020000000101000100000101008008[01*1024]02000001010001000101000201010302' +
      '00ff07',
  ),
  state(
    'state of version 3',
    { ...founded, level: 3, repairs },
    '030901[cd*16]030405040100000091080101020000000101000100000101008008[01*1024]02000001010001000101000300030102' +
      '01030008090102010301080901020103020809',
  ),
  state(
    'state of version 4',
    {
      ...founded,
      level: 3,
      access: {
        keys: new Map([['k', { jwk: 'j', addedAtMs: 5 }]]),
        subjects: new Map([['s', 6]]),
        revokedUpToMs: 4,
        certificates: new Set([pin]),
      },
    },
    '040901[cd*16]030405040100000091080101020000000101000100000101008008[01*1024]0200000101000100010100030000' +
      '01016b016a05010173060401[ab*32]',
  ),
  access({ kind: 'add-key', id: 'k', jwk: 'j', atMs: 5 }, '031101016b016a05'),
  access({ kind: 'remove-key', id: 'k' }, '031102016b'),
  access({ kind: 'revoke-subject', subject: 's', atMs: 6 }, '031103017306'),
  access({ kind: 'revoke-certificates', pins: [pin] }, '03110401[ab*32]'),
  access({ kind: 'pin', node: 4, add: [pin], remove: [] }, '0311050401[ab*32]00'),
  access({ kind: 'revoke-ids', ids: [spiffeId], pins: [pin] }, `05110601${spiffeHex}01[ab*32]`),
  access({ kind: 'record-id', node: 4, id: spiffeId }, `05110704${spiffeHex}`),
  access({ kind: 'pin-ids', node: 4, add: [spiffeId], remove: [] }, `0511080401${spiffeHex}00`),
  state(
    'state with SPIFFE ids',
    {
      ...EMPTY_METADATA,
      spiffeIds: new Map([[4, [spiffeId]]]),
      access: { ...EMPTY_ACCESS, certificates: new Set([pin, spiffeId]) },
    },
    `05000000000004010000008508010000800800[00*1024]010000010401${spiffeHex}00000001[ab*32]01${spiffeHex}`,
  ),
  entry('backup', { kind: 'backup', wallClockMs: 300 }, '0612ac02'),
  state(
    'state after a backup',
    { ...EMPTY_METADATA, lastBackupMs: 300 },
    '06000000000004010000008508010000800800[00*1024]01000000ac0200000000',
  ),
  entry(
    'gradual departure',
    { kind: 'gradual-departure', node: 4, replacement: 5, topologyVersion: 9, targets: [] },
    '071304050900',
  ),
  entry('cordon', { kind: 'cordon', node: 4, reason: 'slow-disk', topologyVersion: 9 }, '071404010109'),
  entry('timed cordon', { kind: 'timed-cordon', node: 4, untilMs: 300, topologyVersion: 9 }, '081704ac0209'),
  entry('pause', { kind: 'pause', isPaused: true }, '081801'),
  entry('end of a cordon', { kind: 'cordon', node: 4, reason: undefined, topologyVersion: 9 }, '0714040009'),
  state(
    'state with a timed cordon and a pause',
    { ...EMPTY_METADATA, cordons: new Map([[4, 'operator']]), cordonEnds: new Map([[4, 300]]), movesPaused: true },
    '08000000000004010000008508010000800800[00*1024]0100000000010400000104ac020100000000',
  ),
  state(
    'state with a cordon and a replacement',
    { ...EMPTY_METADATA, cordons: new Map([[4, 'freezes']]), replacements: new Map([[2, 5]]) },
    '07000000000004010000008508010000800800[00*1024]010000000001040201020500000000',
  ),
  entry(
    'revoking removal',
    { kind: 'revoking', step: { kind: 'gradual-departure', node: 4, replacement: 0, topologyVersion: 9, targets: [] } },
    '0c1a1304000900',
  ),
  entry('node that rejoins', { kind: 'rejoins', node: 4, rejoins: true }, '0c1b0401'),
  entry(
    'revocation',
    { kind: 'revocation', change: { kind: 'revoke-subject', subject: 's', atMs: 6 } },
    '0c1c03017306',
  ),
  state(
    'state with a key mark',
    { ...EMPTY_METADATA, hasDatabases: true, keyMarks: new Map([[4, 'revoke']]) },
    '0c000000000004010000008508010000800800[00*1024]0100000000000000000101040100000000',
  ),
  state(
    'state with dropped subjects',
    { ...EMPTY_METADATA, access: { ...EMPTY_ACCESS, dropped: new DroppedSubjects(300) } },
    '04000000000004010000008508010000800800[00*1024]0100000000000000ac02808010[00*262144]',
  ),
  splitCommand('fork', { kind: 'fork', split }, '80030200ff07'),
  splitCommand('release', { kind: 'release', child: 3 }, '8103'),
  message('join', JOIN.question, join, '04000123456789abcdef010100020001096d656d3a2f2f613a31000105'),
  message(
    'answer to a join',
    JOIN.answer,
    { node: 4, metadata: EMPTY_METADATA },
    '049308010000000000040100000085080100008008[00*1025]',
  ),
  message(
    'forwarded join',
    FORWARDED_JOIN.question,
    { request: join, spkiPins: [pin] },
    '04000123456789abcdef010100020001096d656d3a2f2f613a3100010501[ab*32]',
  ),
  message('proposal', PROPOSE_TO_GROUP.question, { group: 1, command: bytes }, '01020708'),
  message('applied proposal', PROPOSE_TO_GROUP.answer, { group: 1, index: 2, term: 3, result: bytes }, '010203020708'),
  message('roster', EXCHANGE_ROSTERS.answer, { roster, voters: [2] }, '02010201050103016101010102'),
  message(
    'change of members',
    CHANGE_MEMBERS.question,
    { add: { id: 3, address: 'a' }, remove: 1, isRepeat: true },
    '01030161010101',
  ),
  message('wanted replica', LIST_REPLICAS.question, 7, '0107'),
  message('replicas', LIST_REPLICAS.answer, [{ group: 7, founders: [1], members: [1, 2] }], '01070101020102'),
  message('call to a group', CALL_GROUP.question, { group: 1, vshard: 2, body: bytes }, '0102020708'),
  message(
    'request for a page',
    pageRequestKind().question,
    { group: 1, vshards: [2], after: bytes, question: bytes },
    '01010201020708020708',
  ),
  message(
    'page',
    pageRequestKind().answer,
    { kind: 'page', entries: [{ key: bytes, value: bytes }], cursor: bytes },
    '010102070802070801020708',
  ),
  message('split in place of a page', pageRequestKind().answer, { kind: 'split', child: 3, vshards: [2] }, '02030102'),
  message('proposal to group 0', requests.METADATA_PROPOSE.question, bytes, '020708'),
  message('answer of group 0', requests.METADATA_PROPOSE.answer, { index: 2, term: 3, result: bytes }, '0203020708'),
  message(
    'pulled state',
    requests.METADATA_PULL.answer,
    EMPTY_METADATA,
    '9308010000000000040100000085080100008008[00*1025]',
  ),
  message('leaders', requests.LEADER_ANNOUNCEMENT.question, [{ group: 1, term: 3 }], '010103'),
  message(
    'conf change',
    requests.CHANGE_MEMBERSHIP.question,
    { group: 1, incarnation: 5, change: 'remove', node: 3 },
    '01050103',
  ),
  message('configuration', requests.CHANGE_MEMBERSHIP.answer, { confIndex: 9, ...members }, '090202030104'),
  message(
    'open a replica',
    requests.OPEN_REPLICA.question,
    { group: 1, incarnation: 5, ...members, metadataIndex: 7 },
    '0105020203010407',
  ),
  message('transfer', requests.TRANSFER.question, { group: 1, to: 3 }, '0103'),
  message('catch up', requests.CATCH_UP.question, 300, 'ac02'),
  message('add a node', requests.MEMBER_COMMAND.question, { kind: 'add', node: 4 }, '000400'),
  message('remove a node', requests.MEMBER_COMMAND.question, { kind: 'remove', node: 4 }, '010400'),
  message('replace a node', requests.MEMBER_COMMAND.question, { kind: 'replace', node: 4, replacement: 5 }, '020405'),
  message(
    'pin a key',
    requests.MEMBER_COMMAND.question,
    { kind: 'pin', node: 4, add: [], remove: [pin] },
    '0304000001[ab*32]',
  ),
  message('keep a node', requests.MEMBER_COMMAND.question, { kind: 'keep', node: 4 }, '040400'),
  message(
    'cordon for a time',
    requests.MEMBER_COMMAND.question,
    { kind: 'timed-cordon', node: 4, durationMs: 300 },
    '070400ac02',
  ),
  message('decision on a node', requests.MEMBER_COMMAND.answer, { node: 4, index: 10 }, '040a'),
  message('quota exhausted', QUOTA_REPORT.question, { quota: 'q', used: 9, limit: 8 }, '0101710908'),
  message('quota available', QUOTA_REPORT.question, undefined, '00'),
  message('load', NODE_LOAD.answer, load, '0701067a6f6e653d610101f40101020304050100010601'),
  message(
    'load with memory',
    FULL_NODE_LOAD.answer,
    { ...load, memory, ...healthy, ...withoutCopies },
    '0701067a6f6e653d610101f40101020304050100010601010101710509010201017104000000000000000000000000',
  ),
  message(
    'load with health',
    FULL_NODE_LOAD.answer,
    {
      ...load,
      disk: { freeBytes: 9, groupBytes: new Map([[1, 8]]) },
      stopped: [{ group: 1, forMs: 7, healing: 'lost' }],
      writeMs: 6,
      freezes: 5,
      cannotWrite: true,
      ...withoutCopies,
    },
    '0701067a6f6e653d610101f40101020304050100010601000109010108010107020106050100000000000000',
  ),
  message(
    'load with copies',
    FULL_NODE_LOAD.answer,
    {
      ...load,
      stopped: [],
      freezes: 0,
      cannotWrite: false,
      otherDiskBytes: 9,
      receivedBytes: new Map([[1, 8]]),
      preparedBytes: new Map([[1, 6]]),
      restoring: [3],
      copyErrors: [{ group: 1, node: 2, agoMs: 7, message: 'e', isOwnFault: true }],
      unsteady: [4],
    },
    '0701067a6f6e653d610101f4010102030405010001060100000000000009010108010106010301010207016501010400',
  ),
  message(
    'load with files',
    FULL_NODE_LOAD.answer,
    {
      ...load,
      stopped: [],
      freezes: 0,
      cannotWrite: false,
      otherDiskBytes: 9,
      receivedBytes: new Map(),
      preparedBytes: new Map(),
      restoring: [],
      copyErrors: [],
      unsteady: [],
      fileBytes: new Map([[1, 8]]),
    },
    '0701067a6f6e653d610101f4010102030405010001060100000000000009000000000001010108',
  ),
  message(
    'snapshot for a rebuild',
    SNAPSHOT_FOR_REBUILD.question,
    { group: 1, incarnation: 2, index: 300 },
    '0102ac02',
  ),
  message('rebalance', REBALANCE.question, 'log', '02'),
  message('sweep reports', REBALANCE.answer, [], '025b5d'),
  message('request for vShard sizes', VSHARD_SIZES.question, 300, 'ac02'),
  message('vShard sizes', VSHARD_SIZES.answer, [300, 0], '02ac0200'),
  message('request for a replica survey', REPLICA_SURVEY.question, [1, 5], '020105'),
  message('replica survey', REPLICA_SURVEY.answer, [replica], '0101020908ac02070602020301040105'),
];

const expand = (hex: string): string =>
  hex.replaceAll(/\[(..)\*(\d+)\]/g, (_, byte: string, count: string) => byte.repeat(Number(count)));

test.each(GOLDEN)('$name is written and read as in earlier releases', ({ value, hex, write, read }) => {
  expect(toHex(write())).toBe(expand(hex));
  expect(read(fromHex(expand(hex)))).toEqual(value);
});

test('the values of the catalog are written and read as in earlier releases', async () => {
  const values = new Map<string, Uint8Array>();
  const stored: Pick<Catalog, 'load' | 'save'> = {
    load: async () => values,
    save: async (changes) => changes.forEach((value, key) => value !== undefined && values.set(key, value)),
  };
  const catalog = new NodeCatalog(stored as Catalog);
  const standalone = { id: 2, clusterId: 'c', folders: new Map([[2, incarnation]]) };
  const record = {
    clusterId,
    nodeId: 5,
    clusterEpoch: 300,
    groups: [
      { group: 0, incarnation: 3, established: true, founders: [1, 2] },
      { group: 4, incarnation: 6, established: false, founders: undefined, openedAt: 9 },
    ],
    metadata: EMPTY_METADATA,
    staged: [{ group: 1, index: 2, term: 3, size: 4 }],
    recovery: { replaces: 'ef'.repeat(16) },
  };
  await catalog.saveStart(incarnation, 7);
  await catalog.saveMembership(record);
  await catalog.saveStandalone(standalone);
  await catalog.saveRoster(roster);
  const leftGroups = [{ group: 7, founders: [1], successors: [2, 3] }];
  await catalog.saveLeftGroups(leftGroups);
  expect(Object.fromEntries([...values].map(([key, value]) => [key, toHex(value)]))).toEqual({
    incarnation: '0123456789abcdef',
    'host-epoch': '07',
    'staged-snapshots': '010101020304',
    refounding: 'efefefefefefefefefefefefefefefef',
    'cluster-id': 'cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcd',
    'node-id': '05',
    'cluster-epoch': 'ac02',
    groups: '0102000003010201020400060000',
    'opened-at': '0409',
    metadata: toHex(encodeMetadataState(EMPTY_METADATA)),
    'standalone-member': '01020163020123456789abcdef',
    roster: '010201020105010301610101',
    'left-groups': '0101070101020203',
  });
  expect(await catalog.load()).toEqual({ ...record, incarnation, hostEpoch: 7, standalone, roster, leftGroups });
});
