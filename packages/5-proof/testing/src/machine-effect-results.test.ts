import { defineMachine, type Failure } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { allOf, withCluster } from '../test/machine-scene.js';

/** With the argument of its effect, a text of this length fills the arguments of a call. */
const LARGEST = 1_044_480 - 11;
let isMended = false;

const reader = defineMachine({
  keyed: true,
  initial: () => ({ heard: [] as unknown[] }),
  commands: {
    ask(_state, length: number, done: 'measure' | 'skip' | 'choke' = 'measure') {
      this.effect('read', [length], { done, failed: 'giveUp' });
    },
    measure: (state, page: string) => void state.heard.push(page.length),
    skip: (state, _page: string, length: number) => void state.heard.push(`skipped ${length}`),
    choke(state, page: string) {
      if (!isMended)
        throw new Error('語'.repeat(1_000), { cause: new Error('語'.repeat(200), { cause: '語'.repeat(200) }) });
      state.heard.push(page.length);
    },
    giveUp: (state, failure: Failure) => void state.heard.push(failure),
  },
  queries: { heard: (state) => state.heard },
  effects: { read: async (length: number) => 'x'.repeat(length) },
});

const LOST = {
  name: 'ResultLostError',
  code: 'LimitExceeded',
  outcome: 'unknown',
  message: expect.stringContaining('has run'),
};

test('a result may be as large as the arguments of a call; a larger one fails at once, unless nobody reads it', () =>
  withCluster(reader, async ({ cluster }) => {
    vi.spyOn(console, 'error').mockImplementation(() => undefined);
    for (const [length, done] of [[LARGEST], [LARGEST + 1], [LARGEST + 1, 'skip']] as const) {
      await cluster.of('a').ask(length, done);
      await cluster.idle();
    }
    expect(await cluster.of('a').heard()).toEqual([LARGEST, LOST, `skipped ${LARGEST + 1}`]);
  }));

test('a done that throws keeps the largest result for its retry', () =>
  withCluster(reader, async ({ cluster }) => {
    vi.spyOn(console, 'error').mockImplementation(() => undefined);
    isMended = false;
    await cluster.of('a').ask(LARGEST, 'choke');
    await cluster.idle();
    const [kept] = await allOf(cluster.client.machine<typeof reader>().listWork({ state: 'failed' }));
    expect(kept?.error).toEqual({ name: 'Error', message: '語'.repeat(500) });
    isMended = true;
    await cluster.client.machine<typeof reader>().retryWork('a', kept!.id);
    await cluster.idle();
    expect(await cluster.of('a').heard()).toEqual([LARGEST]);
  }));
