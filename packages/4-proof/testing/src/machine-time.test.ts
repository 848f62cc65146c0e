import { defineMachine } from '@flotilla/machine';
import { expect, expectTypeOf, test, vi } from 'vitest';
import { withCluster } from '../test/machine-scene.js';
import { LocalCluster } from './index.js';

const DAY_MS = 86_400_000;

const relay = defineMachine({
  initial: () => ({ hops: 0, days: [] as number[] }),
  commands: {
    pass(state, left: number) {
      state.hops++;
      if (left > 0) this.send('relay', `${left - 1}`, 'pass', left - 1);
    },
    daily(state) {
      state.days.push(this.now);
      this.schedule(this.now + DAY_MS, 'daily');
    },
    mail() {
      this.effect('mail');
    },
  },
  queries: { all: (state) => state },
  effects: { mail: () => Promise.reject(new TypeError('no server')) },
});

test('idle waits for a chain of messages, and advance runs each timer at its time, also on the real clock', async () => {
  await using cluster = await LocalCluster.start({ machines: { relay } });
  const relays = cluster.machine('relay');
  await relays.of('5').pass(5);
  await cluster.idle({ timeoutMs: 60_000 });
  const { hops } = await relays.of('0').all();
  expectTypeOf(hops).toEqualTypeOf<number>();
  expect(hops).toBe(1);
  await relays.of('a').daily();
  await cluster.advance(14.5 * DAY_MS, { timeoutMs: 60_000 });
  const { days } = await relays.of('a').all();
  expect(days.map((ms) => Math.round((ms - days[0]!) / DAY_MS))).toEqual([...Array(15).keys()]);
});

test('idle names the work that does not end; the first failure of an effect is printed, and the others are summed up', () =>
  withCluster(
    relay,
    async ({ cluster, wait }) => {
      const printed = vi.spyOn(console, 'error').mockReturnValue();
      await Promise.all([cluster.of('a').mail(), cluster.of('b').mail()]);
      await expect(cluster.idle()).rejects.toMatchObject({
        code: 'Timeout',
        message: expect.stringMatching(/"mail" of "a".*TypeError: no server/),
      });
      expect(printed.mock.calls).toEqual([
        [expect.any(String), expect.any(String), expect.stringMatching(/no server\n +at /)],
      ]);
      await wait(60_000);
      expect(printed).toHaveBeenCalledTimes(2);
    },
    { nodes: 1 },
  ));

test('a key that is undefined gets one warning, unless the program means the instance without a key', () =>
  withCluster(
    relay,
    async ({ cluster }) => {
      const warned = vi.spyOn(console, 'warn').mockReturnValue();
      cluster.of();
      cluster.of(undefined, { timeoutMs: 5 });
      expect(warned).not.toHaveBeenCalled();
      cluster.of(undefined);
      cluster.of(undefined);
      expect(warned).toHaveBeenCalledOnce();
    },
    { nodes: 1 },
  ));
