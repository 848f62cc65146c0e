import { DurationHistogram, type MetricSample, type MetricsRegistry } from '@flotilla/cluster';
import { histogramSamples } from '@flotilla/cluster/internal';
import type { Runtime } from '@flotilla/runtime';
import type { CanaryCounts } from '../deploys/canary-counts.js';

export type RunKind = 'command' | 'query' | 'timer' | 'message' | 'effect';
const KINDS: readonly RunKind[] = ['command', 'query', 'timer', 'message', 'effect'];

interface Series {
  readonly labels: { readonly machine: string; readonly kind: RunKind };
  readonly durations: DurationHistogram;
  failures: number;
}

/** Counts and times the runs of user code on this member. A run that is repeated counts again. */
export class RunMeter {
  readonly #runtime: Runtime;
  readonly #series: ReadonlyMap<string, ReadonlyMap<RunKind, Series>>;
  readonly #canaryOf: (machine: string) => CanaryCounts | undefined;

  constructor(machines: Iterable<string>, runtime: Runtime, canaryOf: (machine: string) => CanaryCounts | undefined) {
    this.#canaryOf = canaryOf;
    const seriesOf = (machine: string): ReadonlyMap<RunKind, Series> =>
      new Map(
        KINDS.map((kind) => [kind, { labels: { machine, kind }, durations: new DurationHistogram(), failures: 0 }]),
      );
    this.#runtime = runtime;
    this.#series = new Map(Array.from(machines, (machine) => [machine, seriesOf(machine)]));
  }

  /** @param begun By the monotonic clock */
  ran(machine: string, kind: RunKind, begun: number, hasSucceeded: boolean): void {
    const series = this.#series.get(machine)?.get(kind);
    // The crash points run tenants without a machine.
    if (series === undefined) return;
    series.durations.add((this.#runtime.now() - begun) / 1_000);
    if (!hasSucceeded) series.failures++;
    this.#canaryOf(machine)?.ran(hasSucceeded);
  }

  /** A run that was counted as a success has been refused afterwards. */
  refused(machine: string, kind: RunKind): void {
    const series = this.#series.get(machine)?.get(kind);
    if (series !== undefined) series.failures++;
  }

  register(metrics: MetricsRegistry): void {
    const all = [...this.#series.values()].flatMap((kinds) => [...kinds.values()]);
    const each = (valueOf: (series: Series) => number) => (): MetricSample[] =>
      all.map((series) => ({ labels: series.labels, value: valueOf(series) }));
    metrics.register(
      'counter',
      'flotilla_machine_runs_total',
      'Commands, queries, timers, messages and attempts of effects that this member has run.',
      each(({ durations }) => durations.count),
    );
    metrics.register(
      'counter',
      'flotilla_machine_failures_total',
      'Runs that threw or were refused.',
      each(({ failures }) => failures),
    );
    metrics.register('histogram', 'flotilla_machine_run_seconds', 'Time of each run, without replication.', () =>
      all.flatMap(({ durations, labels }) => histogramSamples(durations, labels)),
    );
  }
}
