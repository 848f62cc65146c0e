import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

let [isBroken, runs] = [false, 0];
const counter = defineMachine({
  keyed: true,
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: {
    count({ count }) {
      runs++;
      if (isBroken) throw new RangeError('a typo');
      return count;
    },
  },
  indexes: { all: () => 'all' },
});

test('a store shows the error of its query, asks again after growing pauses, and recovers without a change of the state', () =>
  withCluster(counter, async ({ cluster, wait }) => {
    isBroken = false;
    const counters = cluster.client.machine<typeof counter>();
    await counters.of('a').add();
    const [shown, told] = [[] as string[], [] as boolean[]];
    const store = counters.follow('a', { query: 'count', onConnection: (connected) => told.push(connected) });
    store.subscribe(({ value, error, connected }) => {
      const text = `${value} ${error?.name ?? connected}`;
      if (text !== shown.at(-1)) shown.push(text);
    });
    await wait(100);
    [isBroken, runs] = [true, 0];
    await counters.of('a').add();
    await wait(60_000);
    expect(runs).toBeGreaterThan(4);
    expect(runs).toBeLessThan(15);
    isBroken = false;
    await wait(25_000);
    await counters.of('a').add();
    await wait(100);
    expect(shown.filter((text) => !text.endsWith('false'))).toEqual(['1 true', '1 RangeError', '2 true', '3 true']);
    expect(told).toEqual([true, false, true]);
  }));

test('the stores of a member and of a search recover too', () =>
  withCluster(counter, async ({ cluster, wait }) => {
    isBroken = true;
    await cluster.of('a').add();
    const search = cluster.client.machine<typeof counter>().find('all', { query: 'count' });
    const stores = [cluster.follow('a', { query: 'count' }), search.follow()];
    for (const { subscribe } of stores) subscribe(() => undefined);
    const errors = (): unknown[] => stores.map((store) => store.getSnapshot().error?.name);
    await wait(5_000);
    expect(errors()).toEqual(['RangeError', 'RangeError']);
    isBroken = false;
    await wait(25_000);
    expect(errors()).toEqual([undefined, undefined]);
  }));
