import type { NodeInfo } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { applyAccessChange } from './access-changes.js';
import type { AccessChange } from './access-state.js';
import { EMPTY_METADATA, type MetadataState } from './metadata-state.js';
import { MetadataView } from './metadata-view.js';

const [OLD, NEW, SHARED] = ['0a', '0b', '0c'].map((byte) => byte.repeat(32)) as [string, string, string];
const node = (id: number, spkiPins: string[]): [number, NodeInfo] => [
  id,
  {
    id,
    name: undefined,
    addresses: [],
    state: 'active',
    incarnation: String(id).repeat(16),
    voter: true,
    versions: { min: 1, max: 1 },
    spkiPins,
  },
];
const FOUNDED: MetadataState = {
  ...EMPTY_METADATA,
  index: 1,
  clusterId: 'cd'.repeat(16),
  topology: { version: 1, lastNodeId: 2, nodes: new Map([node(1, [OLD, SHARED]), node(2, [SHARED])]) },
};

const after = (...changes: AccessChange[]) => changes.reduce(applyAccessChange, FOUNDED);
const addKey = (id: string, atMs: number, jwk = id) => ({ kind: 'add-key', id, jwk, atMs }) as const;
const revoke = (subject: string, atMs: number) => ({ kind: 'revoke-subject', subject, atMs }) as const;

test('a rotation drops the revocations that are older than all keys, and one time for all subjects covers them', () => {
  const changes = [addKey('a', 10), revoke('ada', 20), addKey('b', 30), revoke('bob', 40), revoke('bob', 35)];
  const { access } = after(...changes, { kind: 'remove-key', id: 'a' }, addKey('a', 50));
  expect(access).toMatchObject({ subjects: new Map([['bob', 40]]), revokedUpToMs: 20 });
  expect(after(...changes, { kind: 'remove-key', id: 'b' }).access.subjects.size).toBe(2);
});

test('a key can be added twice, and its id belongs to no other', () => {
  expect(after(addKey('a', 10), addKey('a', 20)).access.keys.get('a')?.addedAtMs).toBe(10);
  expect(() => after(addKey('a', 10), addKey('a', 20, 'other'))).toThrow('another key has the id a');
});

test('a full list refuses new subjects and forgets none', () => {
  const subjects = new Map(Array.from({ length: 2_000 }, (_, index) => [String(index), 1]));
  const full = { ...FOUNDED, access: { ...FOUNDED.access, subjects } };
  expect(() => applyAccessChange(full, revoke('ada', 2))).toThrow('LimitExceeded');
  expect(applyAccessChange(full, revoke('7', 2)).access.subjects.get('7')).toBe(2);
});

test('a removed pin is revoked for good, unless another member has it', () => {
  const exchange = { kind: 'pin', node: 1, add: [NEW], remove: [OLD, SHARED, 'ff'.repeat(32)] } as const;
  expect([...after(exchange, exchange).access.certificates]).toEqual([OLD]);
  expect(() => after(exchange, { kind: 'pin', node: 1, add: [OLD], remove: [] })).toThrow('revoked for good');
});

test('a node adopts no metadata that lacks a revoked certificate', () => {
  const view = new MetadataView(after({ kind: 'revoke-certificates', pins: [OLD] }));
  expect(view.offer({ ...after({ kind: 'revoke-certificates', pins: [NEW] }), index: 2 })).toBe(false);
  expect(view.offer({ ...after({ kind: 'revoke-certificates', pins: [NEW, OLD] }), index: 2 })).toBe(true);
});

const [DB, OTHER] = ['spiffe://example.org/db', 'spiffe://example.org/other'];
const record = (id: string) => ({ kind: 'record-id', node: 1, id }) as const;
const pinIds = (add: string[], remove: string[]) => ({ kind: 'pin-ids', node: 1, add, remove }) as const;

test('the first SPIFFE id of a node stays on record until it is exchanged, which revokes nothing', () => {
  expect(after(record(DB), record(OTHER)).spiffeIds.get(1)).toEqual([DB]);
  const { spiffeIds, access } = after(record(DB), pinIds([OTHER], [DB]));
  expect([spiffeIds.get(1), access.certificates.size]).toEqual([[OTHER], 0]);
  expect(() => after(record(DB), pinIds([], [DB]))).toThrow('without an id on record');
});

test('a revoked SPIFFE id cannot be put on record', () => {
  expect(() => after({ kind: 'revoke-ids', ids: [DB], pins: [] }, pinIds([DB], []))).toThrow('revoked for good');
});

test('SPIFFE ids are limited for each node, and in bytes', () => {
  const ids = (count: number, path: string) => Array.from({ length: count }, (_, index) => `${DB}/${path}${index}`);
  expect(() => after(pinIds(ids(9, ''), []))).toThrow('LimitExceeded');
  expect(() => after({ kind: 'revoke-ids', ids: ids(600, 'x'.repeat(2_000)), pins: [] })).toThrow('LimitExceeded');
});
