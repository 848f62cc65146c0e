import { FlotillaError } from '@flotilla/errors';
import { describe, expect, test } from 'vitest';
import { decideFounding } from './founding-decision.js';
import type { SeedFinding } from './seed-survey.js';

const self: SeedFinding = { kind: 'self' };
const member: SeedFinding = { kind: 'member' };
const silent: SeedFinding = { kind: 'silent' };
const founding: SeedFinding = { kind: 'founding' };
const free = (incarnation: string): SeedFinding => ({ kind: 'free', incarnation });
const error = new FlotillaError('Unauthorized', { message: 'your certificate', details: { reason: 'expired' } });

/** Decides for seeds mem://0, mem://1, … */
function decide(findings: readonly SeedFinding[], forceBootstrap = false, more = {}) {
  const found = new Map(findings.map((finding, place) => [`mem://${place}`, finding]));
  return decideFounding(found, { seeds: [...found.keys()], forceBootstrap, ...more });
}

describe('the smallest seed founds the cluster', () => {
  test.each([
    ['if all other seeds answer', [self, free('b'), free('c')], undefined],
    ['if a server has two addresses', [self, self, free('b'), free('b')], undefined],
    ['if it is the only seed, and the only founder', [self], 1],
  ])('%s', (_, findings, founders) => {
    expect(decide(findings, false, { founders })).toEqual({ kind: 'found' });
  });

  test.each([
    [[self, silent], 'mem://1'],
    [[self, free('b'), silent], 'mem://2'],
    [[self, free('b'), silent, silent, free('c')], 'mem://2, mem://3'],
    [[silent, self, free('c')], 'mem://0'],
  ])('but not while a seed is silent, whatever the number of founders: %#', (findings, missing) => {
    for (const founders of [undefined, 1])
      expect(decide(findings, false, { founders })).toMatchObject({
        kind: 'wait',
        reason: expect.stringContaining(`no answer from ${missing}.`),
      });
  });

  test.each([
    ['only this node', ['mem://app:1'], [self]],
    ['several servers', ['mem://app:1'], [self, free('b')]],
    ['several servers over two transports', ['ws://app:1', 'quic://app:1'], [self, free('b')]],
  ])('but not without founders if a name shows %s', (_, seeds, findings) => {
    expect(decide(findings, false, { seeds })).toMatchObject({ reason: expect.stringContaining('set founders') });
  });

  test('and every other seed waits for it', () => {
    expect(decide([free('a'), self, free('c')])).toMatchObject({ reason: expect.stringContaining('mem://0') });
  });
});

describe('no cluster is founded', () => {
  test.each([false, true])('if a seed is a member of one (forced: %s)', (forced) => {
    expect(decide([self, free('b'), member], forced)).toMatchObject({ kind: 'join' });
    expect(decide([self, { kind: 'refusing', error }, member], forced)).toMatchObject({ kind: 'join' });
  });

  test.each([false, true])('if a seed refuses the connection (forced: %s)', (forced) => {
    expect(decide([self, free('b'), { kind: 'refusing', error }], forced)).toEqual({
      kind: 'refused',
      by: 'mem://2',
      error,
    });
  });

  test.each([false, true])('while another node is founding (forced: %s)', (forced) => {
    expect(decide([self, founding, free('c')], forced)).toEqual({
      kind: 'wait',
      reason: 'mem://1 is founding the cluster',
      isSmallest: true,
    });
  });

  test('by a node that is not a seed', () => {
    expect(decide([free('a'), silent], true)).toMatchObject({ kind: 'join' });
  });
});

test('seeds that start together join in the order of their addresses', () => {
  expect(decide([member, self, free('c')])).toEqual({ kind: 'join', isNext: true });
  expect(decide([member, free('b'), self])).toEqual({ kind: 'join', isNext: false });
  expect(decide([member, silent, self])).toEqual({ kind: 'join', isNext: true });
  expect(decide([free('a'), member])).toEqual({ kind: 'join', isNext: true });
});

test('a forced seed founds a cluster without waiting for the others', () => {
  expect(decide([silent, self, silent], true)).toEqual({ kind: 'found' });
});
