import { blob, type Codec, list, optional, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { type KeyedCommand, SCOPE_BYTES_MAX } from './keyed-command.js';

/** A leader logs a tick at most this often (ms). */
export const TICK_MS = 30_000;
/** The first tick may follow a record at once, and 20 more take ten minutes. One is spare. */
const LIFETIME_TICKS = 22;
/** The memory of a record beside its keys and its result, in bytes; an estimate. */
const RECORD_BYTES = 160;
/** A leader refuses new keys once the records of its group take this many bytes. Each checkpoint writes them all. */
export const RECORDS_BYTES_MAX: number = 32 * 1_048_576;
/** A larger result is not kept, in bytes. */
const RESULT_BYTES_MAX = 1_048_576;

/** A command that was applied with an idempotency key. */
export interface KeyRecord extends Omit<KeyedCommand, 'command'> {
  /** The checksum of the command, which tells a repeat from a reuse of the key. */
  readonly checksum: number;
  /** The tick at which it is forgotten. */
  readonly endTick: number;
  /** As the session layer has returned it. Undefined if it was too large to keep. */
  readonly result: Uint8Array | undefined;
}

/** The records at one index, the oldest first. */
export interface PinnedRecords {
  readonly tick: number;
  readonly records: readonly KeyRecord[];
}

export const PINNED_RECORDS: Codec<PinnedRecords> = /* @__PURE__ */ (() =>
  struct<PinnedRecords>({
    tick: varint,
    records: list(
      struct<KeyRecord>({
        vshard: varint,
        scope: utf8(2 * SCOPE_BYTES_MAX),
        key: utf8(255),
        checksum: u32,
        endTick: varint,
        result: optional(blob()),
      }),
    ),
  }))();

export function nameOf({ vshard, scope, key }: Omit<KeyedCommand, 'command'>): string {
  return `${vshard} ${scope} ${key}`;
}

/**
 * The idempotency keys of a group, as replicated state. Only ticks in the log end a record, so no clock is compared
 * with another, and no record ends early to make room.
 */
export class KeyRecords {
  /** 0 while there are no records: a snapshot then leaves them out. */
  tick = 0;
  bytes = 0;
  readonly #records = new Map<string, KeyRecord>();

  constructor(pinned?: PinnedRecords) {
    for (const record of pinned?.records ?? []) this.#add(record);
    if (this.size > 0) this.tick = pinned?.tick ?? 0;
  }

  get size(): number {
    return this.#records.size;
  }

  get(name: string): KeyRecord | undefined {
    return this.#records.get(name);
  }

  /** Commands that were proposed before the records were full still get theirs, but at some point no result. */
  remember({ vshard, scope, key }: KeyedCommand, checksum: number, given: Uint8Array): void {
    const fits = given.length <= RESULT_BYTES_MAX && this.bytes < 2 * RECORDS_BYTES_MAX;
    // A copy, since the caller of the first command may change its result.
    const result = fits ? given.slice() : undefined;
    this.#add({ vshard, scope, key, checksum, endTick: this.tick + LIFETIME_TICKS, result });
  }

  /** A repeated entry changes nothing. */
  advance(from: number): void {
    if (from !== this.tick || this.size === 0) return;
    this.tick++;
    for (const record of this.#records.values()) {
      if (record.endTick > this.tick) break;
      this.#remove(record);
    }
  }

  pin(): PinnedRecords {
    return { tick: this.tick, records: [...this.#records.values()] };
  }

  /** Removes the records of the vShards that leave in a split, and returns them. */
  extract(vshards: ReadonlySet<number>): PinnedRecords {
    const { tick, records: all } = this.pin();
    const records = all.filter(({ vshard }) => vshards.has(vshard));
    for (const record of records) this.#remove(record);
    return { tick, records };
  }

  #add(record: KeyRecord): void {
    this.#records.set(nameOf(record), record);
    this.bytes += bytesOf(record);
  }

  #remove(record: KeyRecord): void {
    this.#records.delete(nameOf(record));
    this.bytes -= bytesOf(record);
    if (this.size === 0) this.tick = 0;
  }
}

function bytesOf({ scope, key, result }: KeyRecord): number {
  return RECORD_BYTES + scope.length + key.length + (result?.length ?? 0);
}
