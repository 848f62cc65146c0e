// The timers and the mailbox that a backup has of one tenant, on their way to its leader.
import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import {
  AWAITED_PREFIX,
  decodeHead,
  decodeOutboxItem,
  decodeTimer,
  FAILED_PREFIX,
  publicItemOf,
  scheduledCommandOf,
  type StoredOutboxItem,
  TIMER_PREFIX,
  timeOfTimer,
  WORK_SUFFIX,
  workOfTimer,
} from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { decodeEntry, emptyEntry, encodeEntry, type Put } from '../instance/change-entry.js';
import { EFFECT_PREFIX } from '../outbox/outgoing.js';
import type { RestoreReport } from './tenant-copies.js';

/** A leader holds them in memory as a whole. */
export const SAVED_WORK_BYTES_MAX: number = 128 * 1_048_576;

/** What a restore uses of those keys. */
export interface SavedWork {
  /** By id, the earliest first. */
  readonly timers: ReadonlyMap<string, Call>;
  /** The timers that were kept as failed work. */
  readonly kept: readonly StoredOutboxItem[];
  readonly effects: readonly StoredOutboxItem[];
  /** The ids of the work whose end the tenant awaited. */
  readonly awaited: ReadonlySet<string>;
  /** See `Head`. */
  readonly timersSet: number;
}

/** What only the leader knows of a restore. */
export interface RestoreOutcome {
  /** The timers that were due at this time are set aside. In ms since 1970. */
  readonly nowMs: number;
  /** The ids of the backup's effects and messages that have not ended since. */
  readonly stillAwaited: readonly string[];
}

export function encodeKeys(keys: readonly Put[]): Uint8Array {
  return encodeEntry({ ...emptyEntry(0), puts: keys });
}

/** @throws {FlotillaError} InvalidArgument */
export function decodeSavedWork(bytes: Uint8Array): SavedWork {
  const [timers, awaited] = [new Map<string, Call>(), new Set<string>()];
  const [effects, failed] = [[] as StoredOutboxItem[], [] as StoredOutboxItem[]];
  let timersSet = 0;
  try {
    for (const { suffix, value } of decodeEntry(bytes).puts) {
      if (suffix.startsWith(TIMER_PREFIX)) timers.set(suffix.slice(TIMER_PREFIX.length), decodeTimer(value));
      if (suffix.startsWith(AWAITED_PREFIX)) awaited.add(suffix.slice(AWAITED_PREFIX.length));
      if (suffix.startsWith(EFFECT_PREFIX)) effects.push(decodeOutboxItem(value));
      if (suffix.startsWith(FAILED_PREFIX)) failed.push(decodeOutboxItem(value));
      if (suffix === WORK_SUFFIX) ({ timersSet } = decodeHead(value, 0));
    }
  } catch (error) {
    if (!isFlotillaError(error, 'MalformedFrame')) throw error;
    throw invalidArgument('path', `the timers or effects are damaged in this backup: ${error.message}`);
  }
  // A mailbox may also have the work of an earlier tenant with this key.
  const kept = failed.filter(({ id, isCommand }) => isCommand === true && awaited.has(id));
  // One that had failed may have been retried since.
  effects.push(...failed.filter(({ isCommand, to }) => isCommand !== true && to === undefined));
  return { timers, kept, effects: effects.filter(({ id }) => awaited.has(id)), awaited, timersSet };
}

export function restoreReportOf(saved: SavedWork, outcome: RestoreOutcome, backupAtMs: number): RestoreReport {
  const due = [...saved.timers].filter(([id]) => timeOfTimer(id) <= outcome.nowMs);
  const kept = saved.kept.map(({ id, dueAtMs = 0, name, args = [] }) => ({
    id,
    atMs: dueAtMs,
    command: name,
    args,
  }));
  const stillAwaited = new Set(outcome.stillAwaited);
  return {
    backupAtMs,
    timerCount: saved.timers.size - due.length,
    setAside: [
      ...kept,
      ...due.map(([id, call]) => ({ ...scheduledCommandOf(id, call), id: workOfTimer(id)?.id ?? id })),
    ],
    effects: saved.effects.map((item) => ({ ...publicItemOf(item), hasEnded: !stillAwaited.has(item.id) })),
  };
}
