import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

const diary = defineMachine({
  initial: () => ({ lines: [] as string[] }),
  commands: { write: (state, line: string) => void state.lines.push(line) },
  queries: { lines: (state) => [...state.lines] },
});

const DELAY_MS = 3_000;
const NO_KEY = {};
const [FIRST_KEY, SECOND_KEY] = [{ idempotencyKey: 'first' }, { idempotencyKey: 'second' }];

const CASES = ['a client', 'the code of the machine'].flatMap((caller) =>
  ['Timeout', 'Aborted'].flatMap((code) => [
    { caller, code, earlier: NO_KEY, later: NO_KEY, lines: ['later'] },
    { caller, code, earlier: NO_KEY, later: SECOND_KEY, lines: ['later'] },
    { caller, code, earlier: FIRST_KEY, later: NO_KEY, lines: ['earlier', 'later'] },
  ]),
);

test.each(CASES)(
  'a command that ends with $code never takes effect after the next one (from $caller, $earlier, then $later)',
  ({ caller, code, earlier, later, lines }) =>
    withCluster(
      diary,
      async ({ cluster, runtime, wait }) => {
        const diaries = caller === 'a client' ? cluster.client.machine<typeof diary>() : cluster;
        await wait(2_000);
        await diaries.of('b').write('The caller learns that this is a command.');
        cluster.network.setLatency(DELAY_MS, 'client', 'n1');
        const aborting = new AbortController();
        runtime.setTimer(100, () => aborting.abort());
        const end = code === 'Timeout' ? { timeoutMs: 100 } : { signal: aborting.signal };
        const late = diaries.of('a', { ...earlier, ...end }).write('earlier');
        await expect(late).rejects.toMatchObject({ code, outcome: 'unknown' });

        // The next command takes a new connection, while the old one still delivers.
        cluster.network.setLatency(undefined, 'client', 'n1');
        cluster.network.breakConnections('client', 'n1', { inFlight: 'delivered' });
        // This takes the session that the earlier command has used, if that is free.
        await Promise.all([cluster.client.put('other', ''), diaries.of('a', later).write('later')]);
        await wait(2 * DELAY_MS);
        expect(await diaries.of('a').lines()).toEqual(lines);
      },
      { nodes: 1 },
    ),
);

test('after a command of unknown outcome, an outage fails the next one for certain, and holds up no stale query', () =>
  withCluster(diary, async ({ cluster, lead }) => {
    await lead('n1');
    const diaries = cluster.client.machine<typeof diary>();
    await diaries.of('a').write('first');
    cluster.network.partition([['n1', 'client'], ['n2'], ['n3']]);
    const hurried = diaries.of('a', { timeoutMs: 100 });
    await expect(hurried.write('unknown')).rejects.toMatchObject({ code: 'Timeout', outcome: 'unknown' });
    await expect(hurried.write('never')).rejects.toMatchObject({ code: 'Timeout', outcome: 'definite' });
    expect(await diaries.of('a', { consistency: 'stale' }).lines()).toEqual(['first']);
  }));

test('a command with a key is not repeated once the cluster may have forgotten the key', () =>
  withCluster(
    diary,
    async ({ cluster, wait }) => {
      await cluster.of('a').write('first');
      cluster.network.clog('n1', 'client');
      const unanswered = cluster.of('a', { ...FIRST_KEY, timeoutMs: 100 }).write('once');
      await expect(unanswered).rejects.toMatchObject({ outcome: 'unknown' });
      cluster.network.release('n1', 'client');
      await wait(900_000);
      await cluster.of('a').write('last');
      expect(await cluster.of('a').lines()).toEqual(['first', 'once', 'last']);
    },
    { nodes: 1 },
    1_000_000,
  ));
