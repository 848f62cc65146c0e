import { describe, expect, test } from 'vitest';
import { parsePlan, planText, type RunPlan } from './run-plan.js';

const plan: RunPlan = {
  seed: 7,
  nodes: 3,
  groups: 2,
  preVote: true,
  replicas: 5,
  variant: 'read-index',
  actions: [
    { kind: 'put', key: 'ä {x}', value: '1 & 2', atMs: 0 },
    { kind: 'kill', node: 'n1', atMs: 5 },
    { kind: 'link', a: 'n2', b: 'n3', state: 'slow', atMs: 5 },
    { kind: 'add', atMs: 100 },
    { kind: 'replicate', replicas: 3, atMs: 100 },
    { kind: 'get', key: 'x', via: 'n2', atMs: 105 },
  ],
};

describe('a plan in a link', () => {
  test('decodes to the plan that was encoded', () => {
    expect(parsePlan(planText(plan))).toEqual(plan);
  });

  test('needs no options, as in the links of earlier releases', () => {
    expect(parsePlan('[7,3,2,1,[]]')).toEqual({ seed: 7, nodes: 3, groups: 2, preVote: true, actions: [] });
  });

  test.each([
    ['too many replicas', planText({ ...plan, replicas: 99 })],
    ['an unknown variant', planText({ ...plan, variant: 'constructor' as never })],
    ['an unknown option', '[7,3,2,1,[],{"nodes":1000}]'],
    ['no JSON', 'x'],
    ['no list', '{}'],
    ['too many nodes', planText({ ...plan, nodes: 1_000 })],
    ['no seed', planText({ ...plan, seed: -1 })],
    ['a time between two steps', planText({ ...plan, actions: [{ kind: 'add', atMs: 3 }] })],
    ['a time too far away', planText({ ...plan, actions: [{ kind: 'add', atMs: 5_000_000 }] })],
    ['actions out of order', planText({ ...plan, actions: plan.actions.toReversed() })],
    ['an unknown action', planText({ ...plan, actions: [{ kind: 'explode', atMs: 0 } as never] })],
    ['a node that cannot be', planText({ ...plan, actions: [{ kind: 'kill', node: '<b>', atMs: 0 }] })],
  ])('is refused: %s', (_what, text) => {
    expect(parsePlan(text)).toBeUndefined();
  });
});
