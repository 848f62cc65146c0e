import type { DurationHistogram } from '../../host/raft-loop/duration-histogram.js';
import type { MetricSample } from './metrics-registry.js';

/** A histogram as the samples of a family: a series for each bucket, the sum and the count. */
export function histogramSamples(histogram: DurationHistogram, labels: MetricSample['labels']): MetricSample[] {
  const buckets = histogram.buckets.map(({ bound, count }) => ({
    labels: { ...labels, le: Number.isFinite(bound) ? String(bound) : '+Inf' },
    value: count,
    part: 'bucket' as const,
  }));
  return [...buckets, { labels, value: histogram.sum, part: 'sum' }, { labels, value: histogram.count, part: 'count' }];
}
