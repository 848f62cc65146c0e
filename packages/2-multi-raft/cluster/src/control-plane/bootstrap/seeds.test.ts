import { unreachable } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { decideFounding } from './founding-decision.js';
import { Seeds } from './seeds.js';

const NAME = 'ws://app.test:7000';
const OWN = 'ws://10.0.0.1:7000';
const SETTINGS = { seeds: [NAME], forceBootstrap: false };
type Answers = Record<string, 'self' | 'free' | 'member' | 'silent'>;

/** Seeds whose name has these addresses. The test may change them. */
function seedsWith(answers: Answers, seeds = [NAME]): Seeds {
  const links = {
    resolve: async () => {
      if (Object.keys(answers).length === 0) throw new Error('no such name');
      return Object.keys(answers);
    },
    dialForJoin: async (_address: string, _signal: AbortSignal, ip = '') => {
      const kind = answers[ip] ?? 'self';
      if (kind === 'silent') throw new Error('nobody');
      const cluster = kind === 'member' ? { nodeId: 1, clusterId: 'c' } : { nodeId: 0 };
      return { hello: { ...cluster, incarnation: kind === 'self' ? 'own' : ip }, close: () => undefined } as never;
    },
  };
  const runtime = new VirtualWorld({ seed: 1 }).createRuntime();
  return new Seeds({ runtime, links, seeds, own: [OWN], incarnation: 'own', signal: new AbortController().signal });
}

test.each<[string, string, number | undefined, Answers]>([
  ['join', 'a member beside the node', undefined, { '10.0.0.1': 'self', '10.0.0.2': 'member' }],
  ['join', 'a member, and fewer servers than founders', 3, { '10.0.0.2': 'member' }],
  ['wait', 'a silent server beside the node', undefined, { '10.0.0.1': 'self', '10.0.0.2': 'silent' }],
  ['found', 'the node, and its unused IPv6 address', 1, { '10.0.0.1': 'self', 'fd00::1': 'silent' }],
  ['wait', 'only one of three founders', 3, { '10.0.0.1': 'self' }],
  ['wait', 'two of three founders', 3, { '10.0.0.1': 'self', '10.0.0.2': 'free' }],
  ['wait', 'other founders, but not yet the node', 2, { '10.0.0.2': 'free', '10.0.0.3': 'free' }],
  ['wait', 'no address yet', 1, {}],
  ['found', 'all founders', 3, { '10.0.0.1': 'self', '10.0.0.2': 'free', '10.0.0.3': 'free' }],
])('a node decides to %s if its seed name shows %s', async (kind, _, founders, answers) => {
  expect(decideFounding(await seedsWith(answers).survey(), { ...SETTINGS, founders }).kind).toBe(kind);
});

test('a name that led to this node is looked up again', async () => {
  const answers: Answers = { '10.0.0.1': 'self' };
  const seeds = seedsWith(answers);
  await seeds.survey();
  expect(seeds.others).toEqual([]);
  Object.assign(answers, { '10.0.0.2': 'free', '10.0.0.3': 'member' });
  expect(decideFounding(await seeds.survey(), SETTINGS).kind).toBe('join');
  expect(seeds.others).toEqual([NAME]);
  expect(await seeds.memberBehind(NAME)).toBe('10.0.0.3');
});

test('in a list of servers, the unused addresses of one do not count as silent servers', async () => {
  const seeds = seedsWith({ '10.0.0.2': 'free', '10.1.0.2': 'silent', '10.2.0.2': 'silent' }, [OWN, NAME]);
  expect(decideFounding(await seeds.survey(), { ...SETTINGS, seeds: [OWN, NAME] }).kind).toBe('found');
});

/** A seed beside this node. Its dials end after `dial.ms`. A survey gives its finding, and its own duration in ms. */
function distantSeed(dial: { ms: number; answers: boolean }): () => Promise<unknown[]> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const links = {
    resolve: async () => [],
    dialForJoin: async (address: string, signal: AbortSignal) => {
      await delay(runtime, dial.ms, signal);
      if (!dial.answers) throw unreachable(address, 'no answer');
      return { hello: { nodeId: 0, incarnation: 'other' }, close: () => undefined } as never;
    },
  };
  const { signal } = new AbortController();
  const seeds = new Seeds({ runtime, links, seeds: [OWN, NAME], own: [OWN], incarnation: 'own', signal });
  return async () => {
    await world.advance(5_000);
    const startMs = runtime.now();
    const findings = await world.settle(seeds.survey());
    return [findings.get(NAME)?.kind, runtime.now() - startMs];
  };
}

test('a seed that has answered late is waited for, until a dial to it fails', async () => {
  const dial = { ms: 1_200, answers: true };
  const survey = distantSeed(dial);
  expect(await survey()).toEqual(['silent', 1_000]);
  expect(await survey()).toEqual(['free', 1_200]);
  Object.assign(dial, { ms: 5_000, answers: false });
  expect(await survey()).toEqual(['silent', 5_000]);
  expect(await survey()).toEqual(['silent', 1_000]);
});

test('a seed that drops all packets delays each survey by only a second', async () => {
  const survey = distantSeed({ ms: 5_000, answers: false });
  for (let round = 0; round < 3; round++) expect(await survey()).toEqual(['silent', 1_000]);
});
