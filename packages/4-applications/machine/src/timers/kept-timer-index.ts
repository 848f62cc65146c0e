import { intactOutboxItem, type StoredOutboxItem } from '@flotilla/machine-format/internal';

/** The failed timers of one command may take this share of a member's quota, up to `COMMAND_BYTES_MAX`. */
const QUOTA_SHARE = 0.1;
const COMMAND_BYTES_MAX = 256 * 1_048_576;
/** Those of all commands may take so many times as much. */
const ALL_PER_COMMAND = 2.5;
/** What a kept timer takes in memory beside its item, roughly: two keys, and its place here. */
const OVERHEAD_BYTES = 500;

/** Kept timers of one command that are all alike in what they need of the code. */
export interface KeptTimers extends Pick<StoredOutboxItem, 'name' | 'version' | 'argumentsTaken' | 'awaitsCode'> {
  readonly machine: string;
  /** The bytes of each, by its key in the store. */
  readonly keys: Map<string, number>;
  bytes: number;
}

/** The timers of one store that have thrown, and the commands that wait for their code. */
export class KeptTimerIndex {
  readonly #byNeed = new Map<string, KeptTimers>();
  readonly #needByKey = new Map<string, string>();

  get all(): Iterable<KeptTimers> {
    return this.#byNeed.values();
  }

  /** @param value That of any failed item; undefined if its key is deleted */
  note(machine: string, key: string, value: Uint8Array | undefined): void {
    this.#forget(key);
    const item = intactOutboxItem(value);
    if (value === undefined || item === undefined || (item.dueAtMs === undefined && item.awaitsCode !== true)) return;
    const { name, version, argumentsTaken, awaitsCode } = item;
    const need = JSON.stringify([machine, name, version, argumentsTaken, awaitsCode]);
    const timers = this.#byNeed.get(need) ?? {
      machine,
      name,
      version,
      argumentsTaken,
      awaitsCode,
      keys: new Map<string, number>(),
      bytes: 0,
    };
    timers.keys.set(key, OVERHEAD_BYTES + value.length);
    timers.bytes += OVERHEAD_BYTES + value.length;
    this.#byNeed.set(need, timers);
    this.#needByKey.set(key, need);
  }

  #forget(key: string): void {
    const need = this.#needByKey.get(key);
    if (need === undefined) return;
    const timers = this.#byNeed.get(need) as KeptTimers;
    timers.bytes -= timers.keys.get(key) as number;
    timers.keys.delete(key);
    this.#needByKey.delete(key);
    if (timers.keys.size === 0) this.#byNeed.delete(need);
  }
}

/**
 * Whether a member keeps one more timer that has thrown. A program whose timers throw routinely must neither fill the
 * quota, nor leave no room for the failures of its other commands.
 *
 * @param indexes Those of all its replicas
 */
export function hasRoomForFailedTimer(
  indexes: Iterable<KeptTimerIndex>,
  quotaBytes: number,
  { machine, name }: Pick<KeptTimers, 'machine' | 'name'>,
): boolean {
  let [ownBytes, allBytes] = [0, 0];
  for (const { all } of indexes) {
    for (const timers of all) {
      if (timers.awaitsCode === true) continue;
      allBytes += timers.bytes;
      if (timers.machine === machine && timers.name === name) ownBytes += timers.bytes;
    }
  }
  const bytesMax = Math.min(COMMAND_BYTES_MAX, QUOTA_SHARE * quotaBytes);
  return ownBytes < bytesMax && allBytes < ALL_PER_COMMAND * bytesMax;
}
