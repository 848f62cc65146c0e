import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { withCluster } from '../test/machine-scene.js';

const machine = defineMachine({
  initial: () => ({ total: 0 }),
  commands: { add: (state, amount: number) => (state.total += amount), link: (_, url: string) => url },
  schemas: { link: z.tuple([z.string().refine((text) => new URL(text).protocol === 'https:')]) },
});

test('the store of an instance says whether it is connected, also if it joins a running watch', () =>
  withCluster(machine, async ({ cluster, wait }) => {
    const counters = cluster.client.machine<typeof machine>();
    const stores = [cluster.follow('a'), counters.follow('a'), counters.follow('a')];
    const shown = () => stores.map(({ getSnapshot }) => `${getSnapshot().value?.total} ${getSnapshot().connected}`);
    for (const { subscribe } of stores) await wait(500).then(() => subscribe(() => undefined));
    await cluster.of('a').add(2);
    await wait(500);
    expect(shown()).toEqual(Array(3).fill('2 true'));
    for (const name of cluster.names) await cluster.crash(name);
    await wait(5_000);
    expect(shown()).toEqual(Array(3).fill('2 false'));
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    await cluster.of('a').add(1);
    await wait(5_000);
    expect(shown()).toEqual(Array(3).fill('3 true'));
  }));

test('a check of Zod that throws refuses the call with its own error', () =>
  withCluster(machine, async ({ cluster }) => {
    await expect(cluster.of().link('no address')).rejects.toMatchObject({ name: 'TypeError' });
  }));
