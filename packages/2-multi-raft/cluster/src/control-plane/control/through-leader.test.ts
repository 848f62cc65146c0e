import { FlotillaError } from '@flotilla/errors';
import { describe, expect, test } from 'vitest';
import { leaderUnknown, redirect, throughLeader } from './through-leader.js';

const unreachable = (node: number) =>
  new FlotillaError('Unreachable', { message: `no link to node ${node}`, details: { address: `node ${node}` } });
const timeout = () =>
  new FlotillaError('Timeout', { message: 'no answer', details: { operation: 'propose', ms: 5_000 } });

interface Way {
  readonly leader: number | undefined;
  readonly forwarders?: readonly number[];
  readonly there?: (node: number) => string;
  readonly forwarded?: ((node: number) => string) | undefined;
}

/** The nodes that node 1 asks to reach the leader of group 0, in order, and the outcome. */
async function reach({ leader, forwarders = [2, 3, 4, 5, 6], there, forwarded }: Way) {
  const steps: string[] = [];
  let known = leader;
  const finder = {
    nodeId: 1,
    leaderOf: () => known,
    learnLeader: (_: number, next: number | undefined) => {
      known = next;
    },
    forwarders: () => forwarders,
  };
  const askLeader = async (node: number): Promise<string> => {
    if (node === finder.nodeId) return 'here';
    steps.push(`${node}`);
    return there?.(node) ?? 'there';
  };
  const askForwarder =
    forwarded &&
    (async (node: number): Promise<string> => {
      steps.push(`by ${node}`);
      return forwarded(node);
    });
  const outcome = await throughLeader(finder, 0, askLeader, askForwarder).catch(
    (error: unknown) => (error as FlotillaError).code,
  );
  return { steps, outcome };
}

const fail = (error: FlotillaError) => (): never => {
  throw error;
};
const elsewhere = (node: number) => redirect({ ...idle, leaderOf: () => node });
const idle = { nodeId: 9, leaderOf: () => undefined, learnLeader: () => undefined, forwarders: () => [] };

describe('a request for the leader', () => {
  test('runs locally or goes directly to a reachable leader', async () => {
    expect(await reach({ leader: 1, forwarded: () => 'forwarded' })).toEqual({ steps: [], outcome: 'here' });
    expect(await reach({ leader: 2, forwarded: () => 'forwarded' })).toEqual({ steps: ['2'], outcome: 'there' });
  });

  test('follows one redirect, and fails with NotLeader on the second', async () => {
    const there = (node: number): string => (node === 2 ? fail(elsewhere(3))() : 'there');
    expect(await reach({ leader: 2, there })).toEqual({ steps: ['2', '3'], outcome: 'there' });
    const astray = (node: number): string => fail(elsewhere(node + 1))();
    expect(await reach({ leader: 2, there: astray })).toEqual({ steps: ['2', '3'], outcome: 'NotLeader' });
  });

  test('goes through another member if the leader is unreachable', async () => {
    const way = { leader: 2, there: fail(unreachable(2)), forwarded: () => 'forwarded' };
    expect(await reach(way)).toEqual({ steps: ['2', 'by 3'], outcome: 'forwarded' });
    expect(await reach({ ...way, forwarded: undefined })).toEqual({ steps: ['2'], outcome: 'Unreachable' });
    expect(await reach({ ...way, forwarders: [2] })).toEqual({ steps: ['2'], outcome: 'Unreachable' });
  });

  test('goes through another member if the leader is unknown', async () => {
    const forwarded = (node: number): string => (node === 2 ? fail(leaderUnknown(0))() : 'forwarded');
    expect(await reach({ leader: undefined, forwarded })).toEqual({ steps: ['by 2', 'by 3'], outcome: 'forwarded' });
    expect(await reach({ leader: undefined })).toEqual({ steps: [], outcome: 'NotReady' });
  });

  test('tries at most three forwarders', async () => {
    const forwarded = fail(unreachable(9));
    expect(await reach({ leader: 9, there: fail(unreachable(9)), forwarded })).toEqual({
      steps: ['9', 'by 2', 'by 3', 'by 4'],
      outcome: 'Unreachable',
    });
  });

  test('is not retried after an unknown outcome', async () => {
    expect(await reach({ leader: 2, there: fail(timeout()), forwarded: () => 'forwarded' })).toEqual({
      steps: ['2'],
      outcome: 'Timeout',
    });
    expect(await reach({ leader: 2, there: fail(unreachable(2)), forwarded: fail(timeout()) })).toEqual({
      steps: ['2', 'by 3'],
      outcome: 'Timeout',
    });
  });
});
