import { compare, type KeyValueClient, op } from '@flotilla/client';

/** Starts that are closer than this belong to one tick, even if a period ends between them, in ms. */
const SAME_TICK_MAX_MS = 10_000;
/** A recorded start that is further ahead than a period and this was written by a wrong clock, in ms. */
const WRONG_CLOCK_MS = 600_000;

/** One start of a periodic job. */
export interface Tick {
  readonly name: string;
  readonly periodMs: number;
  /**
   * By the clock of this computer, in ms since 1970. Its cron goes by the same clock, so computers agree on the tick
   * however their clocks differ.
   */
  readonly startedAt: number;
}

/** Records a tick as taken. Of all who ask for one tick, only the first gets true. */
export async function claimTick(client: Pick<KeyValueClient, 'get' | 'txn'>, tick: Tick): Promise<boolean> {
  const key = `{once-per/${tick.name}}`;
  for (;;) {
    const last = await client.get(key);
    if (last !== undefined && isTaken(tick, Date.parse(Buffer.from(last.value).toString()))) return false;
    const { succeeded } = await client
      .txn()
      .if(compare(key, 'mod', '=', last?.modRevision ?? 0))
      .do(op.put(key, new Date(tick.startedAt).toISOString()))
      .commit();
    if (succeeded) return true;
  }
}

/** Whether the job was started for this tick or a later one. */
export function isTaken({ periodMs, startedAt }: Pick<Tick, 'periodMs' | 'startedAt'>, lastStartedAt: number): boolean {
  if (lastStartedAt > startedAt + periodMs + WRONG_CLOCK_MS) return false;
  const isClose = startedAt - lastStartedAt < Math.min(periodMs / 6, SAME_TICK_MAX_MS);
  return isClose || Math.floor(startedAt / periodMs) <= Math.floor(lastStartedAt / periodMs);
}
