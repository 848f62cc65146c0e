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
const decide = (findings: readonly SeedFinding[], forced = false) =>
  decideFounding(new Map(findings.map((finding, place) => [`mem://${place}`, finding])), forced);

describe('the smallest seed founds the cluster', () => {
  test.each([
    ['if it is the only seed', [self]],
    ['if one of two other seeds answers', [self, free('b'), silent]],
    ['if both other seeds answer', [self, free('b'), free('c')]],
    ['if two of four other seeds answer', [self, free('b'), silent, silent, free('c')]],
    ['if both seeds are its own addresses', [self, self]],
  ])('%s', (_, findings) => {
    expect(decide(findings)).toEqual({ kind: 'found' });
  });

  test.each([
    ['with one of two seeds', [self, silent], '2 of 2 seeds', 'mem://1'],
    ['with one of three', [self, silent, silent], '2 of 3 seeds', 'mem://1, mem://2'],
    ['with two of four', [self, free('b'), silent, silent], '3 of 4 seeds', 'mem://2, mem://3'],
    [
      'by counting another node twice',
      [self, free('b'), free('b'), silent, silent],
      '3 of 4 seeds',
      'mem://3, mem://4',
    ],
    ['by counting itself twice', [self, self, silent], '2 of 2 seeds', 'mem://2'],
  ])('but not %s, and names the silent seeds', (_, findings, needed, missing) => {
    expect(decide(findings)).toMatchObject({ kind: 'wait', reason: expect.stringContaining(needed) });
    expect(decide(findings)).toMatchObject({ reason: expect.stringMatching(new RegExp(`No answer from ${missing}$`)) });
  });

  test('and every other seed waits for the smallest seed, even if that one does not answer', () => {
    expect(decide([free('a'), self, free('c')])).toMatchObject({
      kind: 'wait',
      reason: expect.stringContaining('mem://0'),
    });
    expect(decide([silent, self, free('c')])).toMatchObject({
      kind: 'wait',
      reason: expect.stringContaining('no answer from mem://0'),
    });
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
