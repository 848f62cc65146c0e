import { invalidArgument } from '@flotilla/errors/internal';
import type { DurationHistogram } from '../../host/raft-loop/duration-histogram.js';

/** The Prometheus type of a metric. */
export type MetricType = 'counter' | 'gauge' | 'histogram';

/** A metric as a scrape shows it. */
export interface MetricFamily {
  /** Prometheus name: letters, digits, `_`; counters end in `_total`, times in `_seconds`, sizes in `_bytes`. */
  readonly name: string;
  readonly help: string;
  readonly type: MetricType;
  readonly samples: readonly MetricSample[];
}

/** One number with its labels. */
export interface MetricSample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
  /** For a histogram: the suffix of this series' name. */
  readonly part?: 'bucket' | 'sum' | 'count';
}

/** Reads the samples of a family at the moment of a scrape, so that the hot path only adds to plain numbers. */
export type MetricReader = () => readonly MetricSample[];

/** The maximum number of series in a family. Further ones are dropped, so that no label grows without bound. */
export const SERIES_MAX = 10_000;

interface Registration {
  readonly name: string;
  readonly help: string;
  readonly type: MetricType;
  readonly read: MetricReader;
}

/**
 * The metrics of one node, iterated by name. Registering a name again replaces its reader, so a restarted component
 * keeps its series.
 */
export class MetricsRegistry implements Iterable<MetricFamily> {
  readonly #families = new Map<string, Registration>();

  /** @throws InvalidArgument if the name is invalid or used by another metric type */
  register(type: MetricType, name: string, help: string, read: MetricReader): void {
    if (!/^[a-z][a-z0-9_]*$/.test(name) || (type === 'counter') !== name.endsWith('_total')) {
      throw invalidArgument('name', `${name} is not a valid name for a ${type}`);
    }
    const known = this.#families.get(name);
    if (known !== undefined && known.type !== type) throw invalidArgument('name', `${name} is a ${known.type} already`);
    this.#families.set(name, { name, help, type, read });
  }

  /** A family with one series that has no labels. */
  single(type: 'counter' | 'gauge', name: string, help: string, read: () => number): void {
    this.register(type, name, help, () => [{ labels: {}, value: read() }]);
  }

  *[Symbol.iterator](): Iterator<MetricFamily> {
    for (const name of [...this.#families.keys()].toSorted()) {
      const { help, type, read } = this.#families.get(name) as Registration;
      const samples = read();
      yield { name, help, type, samples: samples.length > SERIES_MAX ? samples.slice(0, SERIES_MAX) : samples };
    }
  }
}

/** A histogram as the samples of a family: a series for each bucket, the sum and the count. */
export function histogramSamples(histogram: DurationHistogram, labels: MetricSample['labels']): MetricSample[] {
  const buckets = histogram.buckets.map(({ bound, count }) => ({
    labels: { ...labels, le: Number.isFinite(bound) ? String(bound) : '+Inf' },
    value: count,
    part: 'bucket' as const,
  }));
  return [...buckets, { labels, value: histogram.sum, part: 'sum' }, { labels, value: histogram.count, part: 'count' }];
}
