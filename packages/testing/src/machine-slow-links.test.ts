import { defineMachine } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

const add = vi.fn((state: { photos: Uint8Array[] }, photo: Uint8Array) => state.photos.push(photo));
const album = defineMachine({ initial: () => ({ photos: [] as Uint8Array[] }), commands: { add } });

test.each([1_500, 10_000])('on slow links, commands of %i bytes let short writes pass, and run once', (bytes) =>
  withCluster(album, async ({ cluster, wait }) => {
    const { client, network, names } = cluster;
    add.mockClear();
    await cluster.settled();
    for (const from of names) {
      for (const to of names) {
        network.setLatency(40, from, to);
        network.setBandwidth(250_000, from, to);
      }
    }
    const users = await Promise.all(Array.from({ length: 100 }, () => cluster.connect()));
    await wait(10_000);
    const lock = await client.lock('job');
    const burst = users.map((user) =>
      user.machine<typeof album>().of('ours', { timeoutMs: 60_000 }).add(new Uint8Array(bytes)),
    );
    await wait(1_000);
    await client.put('short', 'write', { timeoutMs: 2_000 });
    expect(new Set(await Promise.all(burst)).size).toBe(users.length);
    expect(add).toHaveBeenCalledTimes(users.length);
    expect(lock.signal.aborted).toBe(false);
  }),
);
