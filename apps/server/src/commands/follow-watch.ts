import type { Watch, WatchedEvent } from '@flotilla/client';

/** When a watch has shown enough. */
export interface WatchBounds {
  /** Events that happen while the watch runs. */
  readonly count?: number | undefined;
  /** Events of any time. */
  readonly limit?: number | undefined;
}

/** What `followWatch` tells. */
export interface WatchListener {
  event(event: WatchedEvent, group: number): void | Promise<void>;
  /** The watch runs, and the past was shown: events count from here on. */
  live(): void;
}

/**
 * Prints the events of a watch up to a limit. Past events do not count towards the limit.
 *
 * @param past Whether the watch starts in the past. It then has one group, and `progress` is on.
 * @returns the cursor to resume from. If the limit falls within a batch, the cursor is before that batch.
 */
export async function followWatch(
  watch: Watch,
  past: boolean,
  { count = Number.POSITIVE_INFINITY, limit = Number.POSITIVE_INFINITY }: WatchBounds,
  listener: WatchListener,
): Promise<string | undefined> {
  await watch.started;
  let isLive = !past;
  if (isLive) listener.live();
  else watch.requestProgress();
  let [shown, counted] = [0, 0];
  let before = watch.cursor;
  for await (const { group, events } of watch) {
    for (const [place, event] of events.entries()) {
      await listener.event(event, group);
      shown += 1;
      if (isLive) counted += 1;
      if (shown < limit && counted < count) continue;
      return place === events.length - 1 ? watch.cursor : before;
    }
    before = watch.cursor;
    // The group says how far it is once it has given all events up to then.
    if (events.length > 0 || isLive) continue;
    isLive = true;
    listener.live();
  }
  return watch.cursor;
}
