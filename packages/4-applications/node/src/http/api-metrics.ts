import { DurationHistogram, histogramSamples, type MetricFamily } from '@flotilla/cluster/internal';
import { gauge } from '@flotilla/kv/internal/endpoint';

interface RouteCounts {
  readonly durations: DurationHistogram;
  readonly byStatus: Map<number, number>;
}

/** Counts the requests of the HTTP API. No label holds text from a caller, so their number is bounded. */
export class ApiMetrics {
  readonly #routes = new Map<string, RouteCounts>();

  answered(route: string, status: number, ms: number): void {
    const counts = this.#routes.get(route) ?? {
      durations: new DurationHistogram(),
      byStatus: new Map<number, number>(),
    };
    this.#routes.set(route, counts);
    counts.durations.add(ms / 1_000);
    counts.byStatus.set(status, (counts.byStatus.get(status) ?? 0) + 1);
  }

  families(running: number): readonly MetricFamily[] {
    const routes = [...this.#routes];
    return [
      {
        name: 'flotilla_http_requests_total',
        help: 'Requests of the HTTP API that were answered, by route and status.',
        type: 'counter',
        samples: routes.flatMap(([route, { byStatus }]) =>
          Array.from(byStatus, ([status, value]) => ({ labels: { route, status: String(status) }, value })),
        ),
      },
      {
        name: 'flotilla_http_request_duration_seconds',
        help: 'Time from the receipt of a request of the HTTP API to the start of its answer, by route.',
        type: 'histogram',
        samples: routes.flatMap(([route, { durations }]) => histogramSamples(durations, { route })),
      },
      gauge('flotilla_http_requests_running', 'Requests of the HTTP API that run now, open streams included.', running),
    ];
  }
}
