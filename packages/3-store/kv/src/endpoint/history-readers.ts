import type { Runtime } from '@flotilla/runtime';

/** A reader of an old revision is expected back for this long, in ms. */
const RETURN_MS = 15_000;
/** Reads within this time are remembered as one, in ms. */
const MERGE_MS = 1_000;

interface HistoryRead {
  readonly revision: number;
  readonly at: number;
}

/** The oldest revisions that scans and lagging watches have asked this node for lately. */
export class HistoryReaders {
  readonly #runtime: Runtime;
  readonly #reads = new Map<number, HistoryRead[]>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** @param revision - Infinity for a watch that left, and may come back for any revision */
  read(group: number, revision: number): void {
    const at = this.#runtime.now();
    const reads = this.#recent(group);
    const last = reads.at(-1);
    if (last === undefined || at - last.at >= MERGE_MS) reads.push({ revision, at });
    else if (revision < last.revision) reads[reads.length - 1] = { revision, at: last.at };
    this.#reads.set(group, reads);
  }

  /** A new group may have been split from one that is being read. Those readers need time to find it. */
  opened(group: number): void {
    const isRead = (other: number): boolean => (this.oldest(other) ?? Infinity) < Infinity;
    if ([...this.#reads.keys()].some(isRead)) this.read(group, 0);
  }

  /** Undefined if there were no readers. */
  oldest(group: number): number | undefined {
    const reads = this.#recent(group);
    return reads.length === 0 ? undefined : Math.min(...reads.map(({ revision }) => revision));
  }

  #recent(group: number): HistoryRead[] {
    const since = this.#runtime.now() - RETURN_MS;
    return this.#reads.get(group)?.filter(({ at }) => at > since) ?? [];
  }
}
