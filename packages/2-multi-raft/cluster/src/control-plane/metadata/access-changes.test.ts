import { decode, encode } from '@flotilla/bytes/internal';
import type { NodeInfo } from '@flotilla/routing';
import { describe, expect, test } from 'vitest';
import { accessEntry, applyAccessEntry } from './access-changes.js';
import { ACCESS_STATE, type AccessChange } from './access-state.js';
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
  level: 12,
  clusterId: 'cd'.repeat(16),
  topology: { version: 1, lastNodeId: 2, nodes: new Map([node(1, [OLD, SHARED]), node(2, [SHARED])]) },
};

const apply = (state: MetadataState, change: AccessChange) => applyAccessEntry(state, accessEntry(state, change));
const after = (...changes: AccessChange[]) => changes.reduce(apply, FOUNDED);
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

const pins = (count: number) => Array.from({ length: count }, (_, index) => index.toString(16).padStart(64, '0'));
const revokeOld = { kind: 'revoke-certificates', pins: [OLD] } as const;

test('below level 12 a full list refuses, as on the replicas of 0.11, and from then on it has room', () => {
  const subjects = new Map(Array.from({ length: 2_000 }, (_, index) => [String(index), 1]));
  const full = { ...FOUNDED, level: 11, access: { ...FOUNDED.access, subjects, certificates: new Set(pins(10_000)) } };
  expect(() => apply(full, revoke('ada', 2))).toThrow('LimitExceeded');
  expect(() => apply(full, revokeOld)).toThrow('LimitExceeded');
  expect(apply(full, revoke('7', 2)).access.subjects.get('7')).toBe(2);
  const { access } = [revoke('ada', 2), revokeOld].reduce(apply, { ...full, level: 12 });
  expect([access.subjects.size, access.revokedUpToMs, access.certificates.size]).toEqual([2_001, 0, 10_001]);
});

describe('a full list', () => {
  const name = (index: number): string => String(index).padStart(248, '0');
  const subjects = new Map(Array.from({ length: 2_048 }, (_, index) => [name(index), 5_000 - index]));
  const full = apply({ ...FOUNDED, access: { ...FOUNDED.access, subjects } }, revoke('ada', 6_000));

  test('moves only its oldest subject into the filter, and ends no token of another subject', () => {
    const { subjects: listed, dropped, revokedUpToMs } = full.access;
    expect([listed.size, listed.get('ada'), listed.has(name(2_047))]).toEqual([2_048, 6_000, false]);
    expect([dropped?.mayHave(name(2_047)), dropped?.upToMs]).toEqual([true, 5_000 - 2_047]);
    expect([dropped?.mayHave('bob'), revokedUpToMs]).toEqual([false, 0]);
  });

  test('keeps the filter in its stored form', () => {
    expect(decode(ACCESS_STATE, encode(ACCESS_STATE, full.access)).dropped?.mayHave(name(2_047))).toBe(true);
  });

  test('drops the filter in a rotation, once the time for all subjects covers it', () => {
    const rotated = (addedAtMs: number) =>
      [addKey('a', 1), addKey('b', addedAtMs), { kind: 'remove-key', id: 'a' } as const].reduce(apply, full).access;
    expect(rotated(2).dropped).toBeDefined();
    expect([rotated(2_954).dropped, rotated(2_954).revokedUpToMs]).toEqual([undefined, 2_953]);
  });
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
