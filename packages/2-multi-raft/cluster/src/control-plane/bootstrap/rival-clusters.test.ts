import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { RivalClusters } from './rival-clusters.js';
import { Seeds } from './seeds.js';

type Answers = Record<string, 'rival' | 'empty' | 'empty, with the address of the rival' | 'silent'>;

/** Whether a restored server that met a rival serves, this long after its seed name has got other addresses. */
async function serves(before: Answers, after: Answers, seconds: number): Promise<boolean> {
  const world = new VirtualWorld({ seed: 1 });
  const [runtime, { signal }] = [world.createRuntime(), new AbortController()];
  let answers = before;
  const links = {
    resolve: async () => Object.keys(answers),
    dialForJoin: async (_address: string, _signal: AbortSignal, ip = '') => {
      const kind = answers[ip];
      if (kind === 'silent') throw new Error('nobody');
      const cluster = kind === 'rival' ? { nodeId: 1, clusterId: 'theirs' } : { nodeId: 0 };
      const addresses = [kind === 'empty' ? `ws://${ip}:1` : 'ws://rival.test:1'];
      return { hello: { ...cluster, addresses, incarnation: `${kind} ${ip}` }, close: () => undefined } as never;
    },
  };
  const self = { incarnation: 'own', addresses: ['ws://own.test:1'], clusterId: 'ours' };
  const seeds = new Seeds({
    runtime,
    links,
    seeds: ['ws://app.test:1'],
    own: self.addresses,
    incarnation: 'own',
    signal,
  });
  let isServing = false;
  void new RivalClusters({ runtime, seeds, self, replaces: undefined, signal })
    .untilNone(() => undefined)
    .then(() => (isServing = true));
  await world.advance(3_000);
  answers = after;
  await world.advance(1_000 * seconds);
  return isServing;
}

const RIVAL: Answers = { a: 'rival', b: 'empty' };

test.each<[string, Answers, Answers, number]>([
  ['the name has got a second address', { a: 'rival' }, { a: 'empty', b: 'empty' }, 2],
  ['the name has lost its other address', RIVAL, { a: 'empty' }, 2],
  [
    'it has moved, and advertises the same address',
    RIVAL,
    { b: 'empty', c: 'empty, with the address of the rival' },
    2,
  ],
  ['another server has long been in its place', RIVAL, { b: 'empty', c: 'empty' }, 65],
])('a restored server serves once its rival was emptied, also if %s', async (_, before, after, seconds) => {
  expect(await serves(before, after, seconds)).toBe(true);
});

test.each<[string, Answers, number]>([
  ['is silent', { a: 'silent', b: 'empty', c: 'empty' }, 120],
  ['has left the name', { b: 'empty' }, 120],
  ['has moved', { b: 'empty', c: 'rival' }, 120],
  ['may be restarting while another server starts', { b: 'empty', c: 'empty' }, 30],
])('a restored server waits while its rival %s', async (_, after, seconds) => {
  expect(await serves(RIVAL, after, seconds)).toBe(false);
});
