import type { Sample } from './console-data.js';

const FAMILY = 'flotilla_request_duration_seconds';

/** How long requests of one kind take. */
export interface Latency {
  readonly kind: string;
  readonly count: number;
  /** Upper bounds of the median and the p99 in ms, with the resolution of the server's histogram. */
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** Latencies between two moments, by kind of request; kinds without requests are left out. */
export function latencies(before: readonly Sample[], now: readonly Sample[]): readonly Latency[] {
  const old = new Map(bucketsOf(before).map((bucket) => [keyOf(bucket), bucket.value]));
  const byKind = new Map<string, { readonly le: number; readonly count: number }[]>();
  for (const bucket of bucketsOf(now)) {
    const kind = [...bucket.labels].flatMap(([label, value]) => (label === 'le' ? [] : [value])).join(' ');
    const count = bucket.value - (old.get(keyOf(bucket)) ?? 0);
    const le = bucket.labels.get('le') === '+Inf' ? Infinity : Number(bucket.labels.get('le'));
    byKind.set(kind, [...(byKind.get(kind) ?? []), { le, count }]);
  }
  return [...byKind].flatMap(([kind, buckets]) => {
    const sorted = buckets.sort((a, b) => a.le - b.le);
    const count = sorted.at(-1)?.count ?? 0;
    const quantile = (part: number): number => 1000 * (sorted.find((bucket) => bucket.count >= part * count)?.le ?? 0);
    return count > 0 ? [{ kind, count, medianMs: quantile(0.5), p99Ms: quantile(0.99) }] : [];
  });
}

function bucketsOf(samples: readonly Sample[]): readonly Sample[] {
  return samples.filter(({ name }) => name === `${FAMILY}_bucket`);
}

function keyOf({ labels }: Sample): string {
  return [...labels].join(' ');
}
