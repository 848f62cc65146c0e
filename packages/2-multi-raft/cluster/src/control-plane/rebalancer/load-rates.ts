import { sum } from '@flotilla/bytes/internal';
import type { NodeLoad } from './node-load.js';

/** The requests per second of a group. */
export interface GroupRates {
  readonly writes: number;
  /** On all nodes together. */
  readonly reads: number;
}

interface Totals {
  readonly atMs: number;
  readonly writes: number;
  /** By node. A restarted node counts from 0. */
  readonly reads: ReadonlyMap<number, number>;
}

/** The weight of a new sample in the moving average, so that one burst moves nothing. */
const WEIGHT = 0.5;

/** Turns totals that are read now and then into rates. */
export class LoadRates {
  readonly #totals = new Map<number, Totals>();
  readonly #rates = new Map<number, GroupRates>();

  /** Rates as of the last `add`, by group; a group that was seen only once has none. */
  get rates(): ReadonlyMap<number, GroupRates> {
    return this.#rates;
  }

  add(loads: readonly NodeLoad[], nowMs: number): void {
    for (const [group, { writes, reads }] of totalsOf(loads)) {
      const before = this.#totals.get(group);
      this.#totals.set(group, { atMs: nowMs, writes, reads });
      if (before === undefined || nowMs <= before.atMs) continue;
      const seconds = (nowMs - before.atMs) / 1000;
      const readsSince = [...reads].map(([node, total]) => since(before.reads.get(node) ?? total, total));
      this.#smooth(group, {
        writes: since(before.writes, writes) / seconds,
        reads: sum(readsSince) / seconds,
      });
    }
  }

  /** Discards all samples. */
  clear(): void {
    this.#totals.clear();
    this.#rates.clear();
  }

  #smooth(group: number, { writes, reads }: GroupRates): void {
    const known = this.#rates.get(group) ?? { writes, reads };
    this.#rates.set(group, {
      writes: known.writes + WEIGHT * (writes - known.writes),
      reads: known.reads + WEIGHT * (reads - known.reads),
    });
  }
}

/** Requests a second by vShard, over all nodes. Rates start at 0, since a split cannot be undone after a burst. */
export class VshardRates {
  #rates: readonly number[] = [];
  #last: { readonly atMs: number; readonly loads: readonly NodeLoad[] } | undefined;
  readonly #windowMs: number;

  /** @param windowMs Rates are measured over at least this time */
  constructor(windowMs: number) {
    this.#windowMs = Math.max(1, windowMs);
  }

  get rates(): readonly number[] {
    return this.#rates;
  }

  add(loads: readonly NodeLoad[], nowMs: number): void {
    const last = (this.#last ??= { atMs: nowMs, loads });
    if (nowMs - last.atMs < this.#windowMs) return;
    this.#last = { atMs: nowMs, loads };
    const seconds = (nowMs - last.atMs) / 1000;
    const rates = this.#rates.map((rate) => (1 - WEIGHT) * rate);
    for (const { node, requests = [] } of loads) {
      const before = last.loads.find((load) => load.node === node)?.requests;
      for (const [vshard, total] of requests.entries()) {
        rates[vshard] = (rates[vshard] ?? 0) + (WEIGHT * since(before?.[vshard] ?? total, total)) / seconds;
      }
    }
    this.#rates = rates;
  }

  clear(): void {
    this.#rates = [];
    this.#last = undefined;
  }
}

function totalsOf(loads: readonly NodeLoad[]): Map<number, { writes: number; reads: Map<number, number> }> {
  const totals = new Map<number, { writes: number; reads: Map<number, number> }>();
  for (const { node, groups } of loads) {
    for (const { group, writes, reads } of groups) {
      const known = totals.get(group) ?? { writes: 0, reads: new Map<number, number>() };
      known.writes = Math.max(known.writes, writes);
      known.reads.set(node, reads);
      totals.set(group, known);
    }
  }
  return totals;
}

function since(before: number, now: number): number {
  return now < before ? now : now - before;
}
