import { defineMachine } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { NO_KEY } from '@flotilla/client';
import { withCluster } from '../test/machine-scene.js';

const relay = defineMachine({
  initial: () => ({}),
  commands: {
    mail() {
      this.effect('mail');
    },
  },
  effects: { mail: () => Promise.reject(new TypeError('no server')) },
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

test('a key that is undefined is refused, and one that is left out is not', () =>
  withCluster(
    relay,
    async ({ cluster }) => {
      cluster.of();
      cluster.of(NO_KEY, { timeoutMs: 5 });
      const refusal = expect.objectContaining({ code: 'InvalidArgument' });
      expect(() => cluster.of(undefined)).toThrow(refusal);
      expect(() => cluster.of(undefined, { timeoutMs: 5 })).toThrow(refusal);
    },
    { nodes: 1 },
  ));
