import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

const TABLE = 'CREATE TABLE notes (text)';

/** Its command answers with the name of the release. */
const release = (name: string, migrations: string[]) => ({
  migrations,
  commands: { name: (_db: Database, _note: object) => name },
});

test('while the only newer member is too slow to lead, older code runs the calls that it can, and the others wait', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const play = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({
      machine: release('older', [TABLE]),
      runtime,
      config: { numGroups: 1 },
    });
    const setLatency = (ms: number | undefined): void => {
      for (const other of ['n2', 'n3']) {
        cluster.network.setLatency(ms, 'n1', other);
        cluster.network.setLatency(ms, other, 'n1');
      }
    };
    await cluster.settled();
    const team = cluster.of('team');
    await team.name({ known: true });
    await cluster.restart('n1', { machine: release('newer', [TABLE, 'CREATE TABLE more (text)']) });
    expect(await team.name({ known: true })).toBe('newer');

    // The member stays connected, since its heartbeats are late but regular.
    for (const ms of [200, 400, 800, 1_200, 1_600, 2_000, 2_400, 2_800]) {
      setLatency(ms);
      await delay(runtime, 6_000);
    }
    expect(await team.name({ known: true })).toBe('older');
    await expect(team.name({ unknown: true })).rejects.toMatchObject({ code: 'Timeout' });

    setLatency(undefined);
    await delay(runtime, 10_000);
    expect(await team.name({ unknown: true })).toBe('newer');
  };
  await world.settle(play(), { deadlineMs: 120_000 });
});
