import type { FlotillaClient } from '@flotilla/client';

/** Each locker has its own lock, or all lockers compete for one. */
export type Share = 'own' | 'one';

const WARM_UP_MS = 1_000;

/** Takes and releases locks with concurrent lockers. Resolves to pairs per second. */
export async function lockPairs(
  clients: readonly FlotillaClient[],
  lockers: number,
  seconds: number,
  share: Share,
): Promise<number> {
  let done = 0;
  const begun = performance.now() + WARM_UP_MS;
  const end = begun + seconds * 1_000;
  const run = async (locker: number): Promise<void> => {
    const client = clients[locker % clients.length] as FlotillaClient;
    const name = share === 'own' ? `bench/${locker}` : 'bench';
    while (performance.now() < end) {
      const lock = await client.lock(name);
      await lock.release();
      const now = performance.now();
      if (now >= begun && now < end) done++;
    }
  };
  await Promise.all(Array.from({ length: lockers }, (_, locker) => run(locker)));
  return done / seconds;
}
