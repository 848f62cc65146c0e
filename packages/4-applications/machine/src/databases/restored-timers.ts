// What becomes of the timers and marks that a backup has of a tenant or an instance.
import {
  AWAITED_PREFIX,
  encodeTimer,
  type Failure,
  TIMER_PREFIX,
  timeOfTimer,
} from '@flotilla/machine-format/internal';
import type { Put } from '../instance/change-entry.js';
import { itemOfTimer, putsOfKeptItem } from '../timers/kept-timers.js';
import type { SavedWork } from './saved-work.js';

/** The tenant or instance just before its restore. */
interface Present {
  readonly owner: 'tenant' | 'instance';
  /** In ms since 1970. */
  readonly nowMs: number;
  /** The ids of its failed commands. An effect whose `done` has thrown has ended, although its mark is still there. */
  readonly ended: ReadonlySet<string>;
  /** Whether it awaits the work with an id. */
  readonly isMarked: (id: string) => boolean;
}

interface RestoredTimers {
  /** The marks of work that goes on come first. */
  readonly puts: readonly Put[];
  /** How many timers wait again. */
  readonly timers: number;
  /** See `RestoreOutcome`. */
  readonly stillAwaited: readonly string[];
}

export function restoredTimers(saved: SavedWork, { owner, nowMs, ended, isMarked }: Present): RestoredTimers {
  const error: Failure = {
    name: 'RestoredError',
    message: `the ${owner} was restored from a backup, and this timer may have run since that backup`,
  };
  const kept = new Set(saved.kept.map(({ id }) => id));
  const stillAwaited = [...saved.awaited].filter((id) => !kept.has(id) && !ended.has(id) && isMarked(id));
  const puts: Put[] = stillAwaited.map((id) => ({ suffix: AWAITED_PREFIX + id, value: new Uint8Array(0) }));
  let timers = 0;
  for (const [id, call] of saved.timers) {
    if (timeOfTimer(id) <= nowMs) {
      puts.push(...putsOfKeptItem({ ...itemOfTimer(id, call, error, nowMs), failures: 0 }));
    } else {
      puts.push({ suffix: TIMER_PREFIX + id, value: encodeTimer(call) });
      timers++;
    }
  }
  // One that waited for its code may have got it since, so it must not run by itself.
  for (const { awaitsCode, ...item } of saved.kept)
    puts.push(...putsOfKeptItem(awaitsCode === true ? { ...item, error } : item));
  return { puts, timers, stillAwaited };
}
