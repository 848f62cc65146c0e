import { defineMachine } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { withCluster } from '../test/machine-scene.js';
import type { LocalCluster } from './index.js';

const add = vi.fn((state: { photos: Uint8Array[] }, photo: Uint8Array) => state.photos.push(photo));
const album = defineMachine({ initial: () => ({ photos: [] as Uint8Array[] }), commands: { add } });

async function slowDown(cluster: LocalCluster<typeof album>, wait: (ms: number) => Promise<void>) {
  await cluster.settled();
  for (const from of cluster.names) {
    for (const to of cluster.names) {
      cluster.network.setLatency(40, from, to);
      cluster.network.setBandwidth(250_000, from, to);
    }
  }
  await wait(10_000);
  add.mockClear();
}

test.each([
  { instances: 60, putBytes: 10 },
  // Commands that have not run yet take no room.
  { instances: 1, putBytes: 50_000 },
])('on slow links, a put of $putBytes bytes passes commands to $instances instances', ({ instances, putBytes }) =>
  withCluster(album, async ({ cluster, wait }) => {
    const users = await Promise.all(Array.from({ length: 60 }, () => cluster.connect()));
    await slowDown(cluster, wait);
    const lock = await cluster.client.lock('job');
    const burst = users.map((user, number) => {
      const albums = user.machine<typeof album>();
      return albums.of(`album ${number % instances}`, { timeoutMs: 60_000 }).add(new Uint8Array(30_000));
    });
    await wait(1_000);
    await cluster.client.put('other', new Uint8Array(putBytes), { timeoutMs: 2_000 });
    expect(new Set(await Promise.all(burst)).size).toBe(users.length / instances);
    expect(add).toHaveBeenCalledTimes(users.length);
    expect(lock.signal.aborted).toBe(false);
  }),
);

test('a command that is given up while its entry waits for room changes nothing', () =>
  withCluster(album, async ({ cluster, wait }) => {
    await slowDown(cluster, wait);
    const albums = cluster.client.machine<typeof album>();
    const filling = cluster.client.put('other', new Uint8Array(1_000_000));
    await wait(500);
    const late = albums.of('ours', { timeoutMs: 1_000 }).add(new Uint8Array(30_000));
    await expect(late).rejects.toMatchObject({ code: 'Timeout' });
    expect(add).toHaveBeenCalledOnce();
    await filling;
    expect(await albums.of('ours').add(new Uint8Array(1))).toBe(1);
  }));
