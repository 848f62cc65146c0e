import type { Hello } from '@flotilla/wire';

/** What a folder remembers of starts. Each is named by its time (ms), which rises from start to start. */
export interface StartRecord {
  /** The latest starts of this node, ascending. */
  readonly own: readonly number[];
  /** The start at which each other node was last met, the latest meeting last. */
  readonly others: ReadonlyMap<number, number>;
}

export const NO_STARTS: StartRecord = { own: [], others: new Map() };

const OWN_MAX = 16;
/** A hello has 4 KiB, and a start takes about 8 bytes of it. */
const OTHERS_MAX = 64;

/** The record of a folder after one more start. */
export function withStart(
  { starts, groups }: { readonly starts?: StartRecord | undefined; readonly groups: readonly unknown[] },
  wallClockMs: number,
): StartRecord {
  // A used folder without a record is from before 0.12, and so older than any start that a peer remembers.
  const { own, others } = starts ?? { ...NO_STARTS, own: groups.length > 0 ? [0] : [] };
  const start = Math.max(Math.floor(wallClockMs), (own.at(-1) ?? 0) + 1);
  return { own: [...own, start].slice(-OWN_MAX), others };
}

/**
 * Members remember each other's starts. A folder that lacks a start which a peer has seen is an old copy. This also
 * finds the snapshot of a whole disk, in which the files look like the originals.
 */
export class KnownStarts {
  readonly #save: (record: StartRecord) => Promise<void>;
  #record: StartRecord;

  /** @param record As it is saved, with this start */
  constructor(record: StartRecord, save: (record: StartRecord) => Promise<void>) {
    this.#record = record;
    this.#save = save;
  }

  get record(): StartRecord {
    return this.#record;
  }

  forHello(nodeId: number): ReadonlyMap<number, number> | undefined {
    const start = this.#record.own.at(-1);
    return start === undefined ? undefined : new Map(this.#record.others).set(nodeId, start);
  }

  /** Whether the sender of a hello has seen a start of this node that the folder does not know. */
  isForgotten(nodeId: number, { starts }: Hello): boolean {
    const { own } = this.#record;
    const seen = starts?.get(nodeId);
    return seen !== undefined && seen > (own[0] ?? Infinity) && !own.includes(seen);
  }

  /** Call it only once the link is up: until then, the peer needs the earlier start for its own check. */
  remember(hello: Hello | undefined): void {
    const { nodeId = 0, starts } = hello ?? {};
    const start = starts?.get(nodeId);
    if (start === undefined || start === this.#record.others.get(nodeId)) return;
    const others = [...this.#record.others].filter(([node]) => node !== nodeId).slice(1 - OTHERS_MAX);
    this.#change({ others: new Map(others).set(nodeId, start) });
  }

  /** After the folder has caught up, the starts that it lacks no longer matter. */
  forgetEarlier(): void {
    this.#change({ own: this.#record.own.slice(-1) });
  }

  #change(change: Partial<StartRecord>): void {
    this.#record = { ...this.#record, ...change };
    // A node can run without the record. If its disk has failed, the next write that it needs says so.
    this.#save(this.#record).catch(() => undefined);
  }
}
